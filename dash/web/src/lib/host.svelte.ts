/*
 * host - what a machine's node has measured, and its labels and address, as Svelte state.
 */
import { untrack } from 'svelte'
import { factsOf, type Host, type MachineFacts } from './api'
import { poll } from './poll'

const EVERY_MS = 10_000

/** Call while a component is made. `value` is null if nothing is measured, and undefined until that is known. */
export function watchHost(machine: () => number | undefined): { readonly value: Host | null | undefined; readonly facts: MachineFacts | null | undefined } {
  let facts = $state.raw<MachineFacts | null>()
  const index = $derived(machine())
  $effect(() => {
    const of = index
    if (of === undefined) {
      return undefined
    }
    const read = async (): Promise<number> => {
      facts = await factsOf(of).catch(() => null)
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
