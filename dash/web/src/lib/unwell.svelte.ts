/*
 * unwell - lib/trouble over the live picture, for every view and the menu.
 */
import { untrack } from 'svelte'
import { ailingCount, ailmentOf, AILMENTS, type Ailing } from './ailing'
import { ask, careOf, objects, text } from './api'
import { apps } from './apps.svelte'
import { checks } from './checks.svelte'
import { live } from './live.svelte'
import { poll } from './poll'
import { troubles, verdict, vmTrouble, withFindings } from './trouble'
import { vms } from './vms.svelte'

const NAMED = 8
const EVERY_MS = 10_000

class Unwell {
  ailing = $state.raw<Ailing>({})
  /** Of thousands of VMs few are; regions change more often than they do. */
  readonly vms = $derived(vms.all.filter((vm) => vmTrouble(vm) !== null))
  readonly all = $derived(withFindings(troubles(live.members, live.regions, this.vms, live.now, apps.all, this.ailing), checks.findings ?? []))
  /** The cluster is called healthy only after its checks have passed. */
  readonly tone = $derived(this.all[0]?.tone ?? (checks.findings === null ? 'idle' : 'ok'))
  readonly verdict = $derived(this.tone === 'idle' ? 'Checking the cluster…' : verdict(this.all))
}
export const trouble = new Unwell()

/** Keeps the names of the ailing machines current. Call while a view is made. */
export function watchAiling(): void {
  for (const ailment of AILMENTS) {
    const total = $derived(ailingCount(live.regions, ailment))
    const read = async (): Promise<number> => {
      const page = await ask('GET', `/v1/machines?reservations=false&limit=${NAMED}&search=${ailment}`).catch(() => ({}))
      const named = objects(page, 'machines').flatMap((row) => {
        const care = careOf(row)
        return care !== null && ailmentOf(care) === ailment ? { name: text(row, 'name'), care } : []
      })
      trouble.ailing = { ...trouble.ailing, [ailment]: named }
      return EVERY_MS
    }
    $effect(() => {
      untrack(() => (trouble.ailing = { ...trouble.ailing, [ailment]: [] }))
      return total > 0 ? untrack(() => poll(read)) : undefined
    })
  }
}
