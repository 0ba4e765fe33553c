/*
 * lab - whether the cluster hands out machines. The live picture cannot tell a listed machine from a host that is down.
 */
import { untrack } from 'svelte'
import { ask, objects } from './api'
import { live } from './live.svelte'

/** Null: it is not known yet. */
export const lab = $state<{ hasMachines: boolean | null }>({ hasMachines: null })

/** Call while the shell is made. */
export function watchLab(): void {
  const mayHave = $derived(live.link === 'live' ? live.has('read') && live.machines > live.members.filter((one) => one.runs).length : null)
  $effect(() => {
    void live.absent
    if (mayHave === true) {
      const answer = untrack(() => ask('GET', '/v1/machines?reservations=false&hosts=false&limit=1'))
      void answer.then(
        (page) => (lab.hasMachines = objects(page, 'machines').length > 0),
        () => (lab.hasMachines ??= false),
      )
    } else if (mayHave === false) {
      lab.hasMachines = false
    }
  })
}
