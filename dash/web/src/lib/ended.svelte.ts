/*
 * ended - the user's reservations that have ended, and bookings that others have cancelled. The list of holdings shows
 * that one has gone, and the history then says why. The history also has those that ended while no page was open.
 */
import { untrack } from 'svelte'
import type { Vm } from '../core/types'
import { ask, number, objects, text, time, type Json } from './api'
import { HOUR_MS } from './bookings'
import { live } from './live.svelte'
import { poll } from './poll'
import { reserving } from './reserving.svelte'
import { onSignOut } from './signout'

export interface End {
  readonly vm: string
  readonly name: string
  readonly machine: string
  /** "vm_destroyed", or "vm_unbooked" for a booking that never started. */
  readonly type: string
  readonly timeMs: number
  readonly by: string
  /** Absent until the history has told of it. */
  readonly endCause?: string
  readonly endReason?: string
  /** Of a booking that never started. */
  readonly startsMs: number
  /** When it began after a wait in the line; else 0. */
  readonly turnMs: number
}

/** A turn may come and go during a weekend or a holiday. */
const KEPT_MS = 7 * 24 * HOUR_MS
/** An end that the user has caused or expected is no news for long. */
const PLAIN_KEPT_MS = HOUR_MS
/** A shorter wait was over before its user could leave. */
const WAITED_MIN_MS = 1000
const PAGES_MAX = 8
/** The history may learn of an end a moment after the page. */
const CATCH_UP_MS = 20_000
const SOON_MS = 1000
const CALM_MS = 60_000

let known = $state.raw<ReadonlyMap<string, End>>(new Map())
/** By VM, when its turn came. */
let turns = new Map<string, number>()
/** The history before this time has been read. */
let readMs = 0
onSignOut(() => {
  ;[known, turns, readMs] = [new Map(), new Map<string, number>(), 0]
})

function isNews(end: End, reader: string): boolean {
  const isOwn = end.by === reader || end.endCause === 'released'
  if (end.type === 'vm_unbooked') {
    return !isOwn && end.endCause !== 'moved' && end.endCause !== 'missed' && end.timeMs > Date.now() - KEPT_MS
  }
  return end.timeMs > Date.now() - (!isOwn && (end.turnMs > 0 || end.by !== '') ? KEPT_MS : PLAIN_KEPT_MS)
}

function add(ends: readonly End[], reader: string): void {
  known = new Map([...known, ...ends.map((end) => [end.vm, end] as const)].filter(([, end]) => isNews(end, reader)))
}

function endOf(from: Json): End {
  const [vm, type] = [text(from, 'vm'), text(from, 'type')]
  const startsMs = type === 'vm_unbooked' ? time(from, 'starts_at') : 0
  return { vm, type, name: text(from, 'name'), machine: text(from, 'machine'), timeMs: time(from, 'time'), by: text(from, 'by'), endCause: text(from, 'end_cause'), endReason: text(from, 'end_reason'), startsMs, turnMs: turns.get(vm) ?? 0 }
}

async function readHistory(owner: string): Promise<void> {
  const beganMs = Date.now()
  const query = new URLSearchParams({ owner, type: 'vm_started,vm_destroyed,vm_unbooked', since: new Date(Math.max(readMs - HOUR_MS, beganMs - KEPT_MS)).toISOString() })
  const changes: Json[] = []
  let isPartial = false
  for (let page = 0; page === 0 || (query.get('before') !== '' && page < PAGES_MAX); page++) {
    const answer = await ask('GET', `/v1/history?${query}`)
    // A refused request for several machines releases those that it got, which their user has never seen.
    changes.push(...objects(answer, 'changes').filter((one) => (one['reserved'] === true && one['end_cause'] !== 'released') || known.has(text(one, 'vm'))))
    isPartial ||= Array.isArray(answer['unreachable']) && answer['unreachable'].length > 0
    query.set('before', text(answer, 'next'))
  }
  if (owner === live.who?.subject) {
    changes.filter((one) => number(one, 'waited_ms') >= WAITED_MIN_MS).forEach((one) => turns.set(text(one, 'vm'), time(one, 'time')))
    add(changes.filter((one) => one['type'] !== 'vm_started').map(endOf), owner)
    readMs = isPartial ? readMs : beganMs
  }
}

export function dismiss(end: End): void {
  reserving.dismiss(`ended ${end.vm}`)
}

/** Call while a component is made. `own` gives the user's reservations and bookings, or null while they are not known. */
export function watchEnded(own: () => readonly Vm[] | null): { readonly all: readonly End[] } {
  let before: readonly Vm[] = []
  let losses = $state(0)
  $effect.pre(() => {
    const now = own()
    untrack(() => {
      const gone = now === null ? [] : before.filter(({ id }) => !now.some((vm) => vm.id === id))
      const started = gone.filter(({ state }) => state !== 'booked')
      before = now ?? []
      add(started.map(({ id, name, machine }) => known.get(id) ?? { vm: id, name, machine, type: 'vm_destroyed', timeMs: Date.now(), by: '', startsMs: 0, turnMs: 0 }), live.who?.subject ?? '')
      losses += gone.length
    })
  })
  const owner = $derived(live.link === 'live' && live.has('watch') ? (live.who?.subject ?? '') : '')
  $effect(() => {
    void losses
    const asked = owner
    const read = async (): Promise<number> => {
      await readHistory(asked).catch(() => null)
      return [...known.values()].some((end) => end.endCause === undefined && end.timeMs > Date.now() - CATCH_UP_MS) ? SOON_MS : CALM_MS
    }
    return asked === '' ? undefined : untrack(() => poll(read))
  })
  const all = $derived([...known.values()].filter((end) => !own()?.some((vm) => vm.id === end.vm) && !reserving.dismissed.includes(`ended ${end.vm}`)).sort((a, b) => b.timeMs - a.timeMs))
  return {
    get all() {
      return all
    },
  }
}
