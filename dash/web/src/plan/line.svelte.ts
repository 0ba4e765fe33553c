/*
 * line - keeps a list of waiters current. The line emits no events, so the page asks for it.
 */
import { untrack } from 'svelte'
import { listWaiters, type Line } from '../lib/line'
import { poll } from '../lib/poll'
import { refusalText } from '../lib/refusal'

const NONE: Line = { waiters: [], more: false, isIncomplete: false }

/** As many as one request may name. */
const MACHINES_MAX = 64

/** Call while a component is made. With `machines`, it has only those who wait for one of them. */
export function watchLine(everyMs: number, machines?: () => readonly string[]): { readonly line: Line; readonly error: string } {
  let state = $state.raw({ line: NONE, error: '' })
  const names = $derived(machines && [...new Set(machines())].slice(0, MACHINES_MAX).join())
  $effect(() => {
    const asked = names
    const read = async (): Promise<number> => {
      const answer = await listWaiters(asked).then((line) => ({ line, error: '' }), (thrown: unknown) => ({ line: NONE, error: refusalText(thrown) }))
      state = asked === names ? answer : state
      return everyMs
    }
    return asked === '' ? undefined : untrack(() => poll(read))
  })
  return {
    get line() {
      return state.line
    },
    get error() {
      return state.error
    },
  }
}
