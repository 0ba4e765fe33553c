/*
 * unwell - lib/trouble over the live picture, for every view and the menu.
 */
import { apps } from './apps.svelte'
import { checks } from './checks.svelte'
import { live } from './live.svelte'
import { troubles, verdict, vmTrouble, withFindings } from './trouble'
import { vms } from './vms.svelte'

class Unwell {
  /** Of thousands of VMs few are; regions change more often than they do. */
  readonly vms = $derived(vms.all.filter((vm) => vmTrouble(vm) !== null))
  readonly all = $derived(withFindings(troubles(live.members, live.regions, this.vms, live.now, apps.all), checks.findings ?? []))
  /** The cluster is called healthy only after its checks have passed. */
  readonly tone = $derived(this.all[0]?.tone ?? (checks.findings === null ? 'idle' : 'ok'))
  readonly verdict = $derived(this.tone === 'idle' ? 'Checking the cluster…' : verdict(this.all))
}
export const trouble = new Unwell()
