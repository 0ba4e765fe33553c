/*
 * views - those that are not needed for the first look, each a chunk of its own: loaded when it is first
 * asked for, or when there is nothing else to do.
 */
import type { Component } from 'svelte'
import type { View } from './route.svelte'

export const later: Readonly<Partial<Record<View, () => Promise<{ default: Component }>>>> = {
  apps: () => import('../views/Apps.svelte'),
  app: () => import('../views/AppPage.svelte'),
  deploy: () => import('../views/Deploy.svelte'),
  vms: () => import('../views/Vms.svelte'),
  machines: () => import('../views/Machines.svelte'),
  reservations: () => import('../views/Reservations.svelte'),
  keys: () => import('../views/Keys.svelte'),
  usage: () => import('../views/Usage.svelte'),
  members: () => import('../views/Members.svelte'),
  history: () => import('../views/Events.svelte'),
  useless: () => import('../views/Useless.svelte'),
  work: () => import('../views/Work.svelte'),
  settings: () => import('../views/Settings.svelte'),
  users: () => import('../views/Users.svelte'),
  backups: () => import('../views/Backups.svelte'),
  trash: () => import('../views/Trash.svelte'),
  vm: () => import('../views/VmPage.svelte'),
  machine: () => import('../views/MachinePage.svelte'),
}
