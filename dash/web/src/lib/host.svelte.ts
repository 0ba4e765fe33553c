/*
 * host - what a machine's node has measured, as Svelte state.
 */
import { untrack } from 'svelte'
import { hostOf, type Host } from './api'
import { poll } from './poll'

const EVERY_MS = 10_000

/** Call while a component is made. `value` is null if nothing is measured, and undefined until that is known. */
export function watchHost(machine: () => number | undefined): { readonly value: Host | null | undefined } {
  let value = $state.raw<Host | null>()
  const index = $derived(machine())
  $effect(() => {
    const of = index
    if (of === undefined) {
      return undefined
    }
    const read = async (): Promise<number> => {
      value = await hostOf(of).catch(() => null)
      return EVERY_MS
    }
    return untrack(() => poll(read))
  })
  return {
    get value() {
      return value
    },
  }
}
