/*
 * host - what a machine's node has measured, and its labels and address, as Svelte state.
 */
import { untrack } from 'svelte'
import { factsOf, type Host, type MachineFacts } from './api'
import { live } from './live.svelte'
import { poll } from './poll'

const EVERY_MS = 10_000

/** Call while a component is made. `value` is null if nothing is measured, and undefined until that is known.
 * The facts are read again when the machine with this `name` has an event. */
export function watchHost(machine: () => number | undefined, name?: () => string): { readonly value: Host | null | undefined; readonly facts: MachineFacts | null | undefined } {
  let facts = $state.raw<MachineFacts | null>()
  const index = $derived(machine())
  const changed = $derived(name && live.changes.find((change) => change.machine === name() && (change.vm === '' || facts?.devices || (change.type === 'vm_destroyed' && facts?.isHost === false)))?.seq)
  let asked = 0
  $effect(() => {
    const of = index
    void changed
    if (of === undefined) {
      return undefined
    }
    const read = async (): Promise<number> => {
      const turn = ++asked
      const answer = await factsOf(of).catch(() => null)
      facts = turn === asked ? answer : facts
      return EVERY_MS
    }
    return untrack(() => poll(read))
  })
  return {
    get value() {
      return facts && facts.host
    },
    get facts() {
      return facts
    },
  }
}
