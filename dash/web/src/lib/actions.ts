/*
 * actions - the button for each action of client/lib/output/action.h. Pure.
 */
export interface Action {
  readonly kind: string
  readonly target: string | null
}

export interface Button {
  readonly act: string
  readonly href: string
  /** Present if the page does the whole job, so that no command needs to be shown. May be empty. */
  readonly next?: string
}

/** Null: there is no action, or only a newer dashboard knows it. */
export function buttonOf(action: Action | null): Button | null {
  const name = action?.target ?? ''
  const target = encodeURIComponent(name)
  const buttons = new Map<string, Button>([
    ['add_machine', { act: 'Add a machine…', href: '/machines?add=1' }],
    ['back_up', { act: 'Open backups', href: '/backups', next: 'Make a new backup.' }],
    ['limit_audience', { act: 'Open settings', href: '/settings', next: 'An admin can limit automatic ports to the LAN.' }],
    ['protect', { act: `Protect ${name}`, href: `/app/${target}?protect=1` }],
    ['set_up_backups', { act: 'Set up backups', href: '/backups', next: 'Backups are off.' }],
    ['view_app', { act: `View ${name}`, href: `/app/${target}` }],
    ['view_backups', { act: 'Open backups', href: '/backups' }],
    ['view_domains', { act: 'View domains', href: `/app/${target}?tab=access`, next: '' }],
    ['view_logs', { act: 'View log', href: `/app/${target}?tab=logs`, next: '' }],
    ['view_machine', { act: `View ${name}`, href: `/machine/${target}` }],
    ['view_node', { act: `View ${name}`, href: `/members?q=${target}` }],
    ['view_notifications', { act: 'View notifications', href: '/settings', next: '' }],
    ['view_releases', { act: 'View releases', href: `/app/${target}?tab=releases` }],
    ['view_settings', { act: 'View settings', href: `/app/${target}?tab=settings` }],
    ['view_trash', { act: 'Open the trash', href: '/trash' }],
    ['view_users', { act: 'View users', href: '/users', next: 'An admin can correct the quota.' }],
    ['view_vm', { act: 'View log', href: `/vm/${target}`, next: '' }],
    ['view_volumes', { act: 'View volumes', href: `/app/${target}?tab=volumes` }],
  ])
  return buttons.get(action?.kind ?? '') ?? null
}
