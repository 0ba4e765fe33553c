/*
 * unwell - lib/trouble over the live picture, for every view and the menu.
 */
import { apps } from './apps.svelte'
import { live } from './live.svelte'
import { troubles, vmTrouble } from './trouble'
import { vms } from './vms.svelte'

class Unwell {
  /** Of thousands of VMs few are; regions change more often than they do. */
  readonly vms = $derived(vms.all.filter((vm) => vmTrouble(vm) !== null))
  readonly all = $derived(troubles(live.members, live.regions, this.vms, live.now, apps.all))
}
export const trouble = new Unwell()
