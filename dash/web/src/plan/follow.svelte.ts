/*
 * follow - keeps an answer about machines or reservations current. It asks again when the question or the cluster has
 * changed, and one request at a time, so that a stream of changes neither piles requests up nor starves the answer.
 */
import { untrack } from 'svelte'
import { live } from '../lib/live.svelte'
import { refusalText } from '../lib/refusal'
import { reserving } from '../lib/reserving.svelte'

/** Between two requests that the cluster's changes cause. */
const PACE_MS = 700
const HIDDEN_PACE_MS = 10_000
const RETRY_MS = 3000
/** Time alone changes an answer, and a repeated extension has no event. */
const AGAIN_MS = 15_000

export interface Followed<T> {
  /** Null: there is none yet. It may answer an earlier question until the next one has been answered. */
  readonly value: T | null
  /** Why the last request has failed. */
  readonly error: string
}

/** Call while a component is made. `question` gives null while there is none. */
export function follow<Q, T>(question: () => Q | null, ask: (question: Q, before: T | null) => Promise<T>): Followed<T> {
  let value = $state.raw<T | null>(null)
  let error = $state('')
  let asked: Q | null = null
  let answered: Q | null = null
  let isBusy = false
  let beganMs = -Infinity
  let dueMs = Infinity
  let timer = 0

  function askAt(ms: number): void {
    dueMs = Math.min(dueMs, ms)
    window.clearTimeout(timer)
    if (!isBusy && asked !== null) {
      timer = window.setTimeout(() => void read(), dueMs - performance.now())
    }
  }
  async function read(): Promise<void> {
    const own = asked
    if (own === null) {
      return
    }
    ;[isBusy, beganMs, dueMs] = [true, performance.now(), Infinity]
    try {
      const answer = await ask(own, value)
      ;[value, answered, error] = [asked === null ? null : answer, own, '']
    } catch (thrown) {
      ;[value, error] = [answered === own ? value : null, refusalText(thrown)]
    }
    isBusy = false
    askAt(performance.now() + (error === '' ? AGAIN_MS : RETRY_MS))
  }

  const current = $derived(live.has('read') && live.link !== 'signedout' ? question() : null)
  $effect(() => {
    void reserving.deeds
    asked = current
    if (asked === null) {
      value = null
    }
    askAt(0)
  })
  // Without the scope "watch", only the sums tell of a change.
  const room = $derived(live.regions.map((one) => `${one.memoryFree} ${one.cordoned} ${one.unreachable}`).join())
  const members = $derived(live.members.map((one) => `${one.state} ${one.runs}`).join())
  $effect(() => {
    void [live.changes, live.layout, live.link, room, members]
    untrack(() => askAt(beganMs + (document.hidden ? HIDDEN_PACE_MS : PACE_MS)))
  })
  $effect(() => {
    const seen = (): void => askAt(beganMs + PACE_MS)
    document.addEventListener('visibilitychange', seen)
    return () => {
      asked = null
      window.clearTimeout(timer)
      document.removeEventListener('visibilitychange', seen)
    }
  })

  return {
    get value() {
      return value
    },
    get error() {
      return error
    },
  }
}
