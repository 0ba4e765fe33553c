/*
 * history - what happened, in sentences and by day; and how pages of it become one list. Pure.
 */
import type { Change } from '../core/types'
import { isInternal } from './routine'
import type { Tone } from './status'
import type { Happening } from './story'

export interface NodeChange {
  readonly name: string
  readonly type: string
  readonly timeMs: number
}

/** Of GET /v1/history: newest first. */
export interface Page {
  readonly changes: readonly Change[]
  /** Where the next page begins; "": that was all that is kept. */
  readonly next: string
  readonly nodes?: readonly NodeChange[]
  /** A peer has not answered, so older changes are missing. */
  readonly isPartial?: boolean
}

export const EMPTY: Page = { changes: [], next: '' }
/** A list that is left open begins anew when it is longer. */
const LIST_MAX = 2000

const keyOf = (change: Change): string => `${change.slice}:${change.seq}`

/** Of what the page has heard by itself, what GET /v1/history would tell with this filter. */
export function heard(changes: readonly Change[], { type, region, search = '' }: { type: string; region: string; search?: string }): readonly Change[] {
  const types = type.split(',')
  const matches = (one: Change): boolean => [one.by, one.vm, one.name, one.machine].some((word) => word.toLowerCase().includes(search))
  return changes.filter((one) => !isInternal(one) && (type === '' || types.includes(one.type)) && (region === '' || one.region.toUpperCase() === region) && matches(one))
}

/** The newest page in front of what was there. When they do not meet, something lies between: then it
 * takes the place of all, and what is older comes page by page again. */
export function renewed(list: Page, newest: Page): Page {
  const known = new Set(list.changes.map(keyOf))
  const fresh = newest.changes.filter((change) => !known.has(keyOf(change)))
  return (fresh.length === newest.changes.length || list.changes.length > LIST_MAX) && newest.next !== ''
    ? newest
    : { changes: [...fresh, ...list.changes], next: list.changes.length === 0 ? newest.next : list.next }
}

export function extended(list: Page, older: Page): Page {
  const known = new Set(list.changes.map(keyOf))
  return { changes: [...list.changes, ...older.changes.filter((change) => !known.has(keyOf(change)))], next: older.next }
}

export interface Deed {
  readonly tone: Tone
  readonly did: string
}

const MACHINES: Readonly<Record<string, Deed>> = {
  machine_added: { tone: 'ok', did: 'added' },
  machine_resized: { tone: 'ok', did: 'resized' },
  machine_changed: { tone: 'ok', did: 'changed' },
  machine_removed: { tone: 'idle', did: 'removed' },
  machine_cordoned: { tone: 'shut', did: 'cordoned' },
  machine_uncordoned: { tone: 'ok', did: 'uncordoned' },
}
/** Of a VM in this state: what somebody did, and what happened by itself. */
const STATES: Readonly<Record<string, readonly [tone: Tone, asked: string, alone: string]>> = {
  creating: ['busy', 'restarted', 'restarting'],
  started: ['ok', 'started', 'running'],
  stopping: ['busy', 'stopped', 'stopping'],
  stopped: ['idle', 'stopped', 'stopped'],
  failed: ['bad', 'failed', 'failed'],
}

const ENDS: Readonly<Record<string, string>> = { released: 'released', lease_lost: 'lost its lease' }

export function deedOf(change: Change): Deed {
  if (change.type === 'vm_started') {
    return { tone: 'ok', did: change.reservation === undefined ? 'launched' : 'reserved' }
  }
  if (change.type === 'vm_destroyed') {
    return { tone: 'idle', did: change.endCause === 'expired' ? 'expired' : change.reservation === undefined ? 'destroyed' : (ENDS[change.endCause ?? ''] ?? 'destroyed') }
  }
  if (change.type === 'vm_booked' || change.type === 'vm_unbooked') {
    return change.type === 'vm_booked' ? { tone: 'ok', did: 'booked' } : { tone: 'idle', did: change.by === '' ? 'missed its booked time' : 'unbooked' }
  }
  if (change.deed !== undefined) {
    return { tone: change.deed === 'revoked' ? 'idle' : 'ok', did: change.deed }
  }
  const state = STATES[change.state]
  return state === undefined
    ? (MACHINES[change.type] ?? { tone: 'idle', did: change.type.replaceAll('_', ' ') })
    : { tone: state[0], did: change.by === '' ? state[2] : state[1] }
}

/** What a row says besides its deed: whose reservation it is, and the reason that was given. */
export function detailOf({ reservation, endReason, cordonReason }: Change): string {
  const holding = reservation === undefined ? '' : `for ${reservation.owner}${reservation.devices === '' ? '' : `, with ${reservation.devices}`}`
  const reason = endReason ?? cordonReason
  return [holding, reason === undefined ? '' : `“${reason}”`].filter((part) => part !== '').join(': ')
}

const NODES: Readonly<Record<string, Deed>> = {
  member_died: { tone: 'bad', did: 'stopped answering' },
  member_left: { tone: 'idle', did: 'left the cluster' },
  member_returned: { tone: 'ok', did: 'is back' },
}

/** In the form of an app's event. */
export function nodeHappening({ name, type, timeMs }: NodeChange): Happening {
  const { tone, did } = NODES[type] ?? { tone: 'idle', did: type.replaceAll('_', ' ') }
  return { key: `node:${name}:${timeMs}`, tone, app: `Node ${name}`, did, href: `/members?q=${name}`, by: '', timeMs }
}

export interface Row {
  readonly change: Change
  /** Other machines that the same happened to in the same moment. */
  more: number
  /** Of all of them. */
  readonly regions: Set<string>
}
const TOGETHER_MS = 1000

function together(a: Change, b: Change): boolean {
  return a.vm === '' && b.vm === '' && a.type === b.type && a.by === b.by && a.cordonReason === b.cordonReason && Math.abs(a.timeMs - b.timeMs) < TOGETHER_MS
}

/** Newest first, whatever the nodes' clocks did; machines that one user changed together are one row. */
export function byDay(changes: readonly Change[], dayOf: (timeMs: number) => string): { day: string; rows: Row[] }[] {
  const days: { day: string; rows: Row[] }[] = []
  for (const change of [...changes].sort((a, b) => b.timeMs - a.timeMs)) {
    const day = dayOf(change.timeMs)
    const last = days.at(-1)
    const row = last?.rows.at(-1)
    const alone = { change, more: 0, regions: new Set([change.region]) }
    if (last?.day !== day) {
      days.push({ day, rows: [alone] })
    } else if (row !== undefined && together(row.change, change)) {
      row.more++
      row.regions.add(change.region)
    } else {
      last.rows.push(alone)
    }
  }
  return days
}

/** The days of `changes`, with the events of apps between their rows. */
export function withApps(
  changes: readonly Change[],
  events: readonly Happening[],
  dayOf: (timeMs: number) => string,
): { day: string; rows: (Row | Happening)[] }[] {
  const timeOf = (row: Row | Happening): number => ('change' in row ? row.change.timeMs : row.timeMs)
  const days: { day: string; rows: (Row | Happening)[] }[] = []
  for (const row of [...byDay(changes, dayOf).flatMap((one) => one.rows), ...events].sort((a, b) => timeOf(b) - timeOf(a))) {
    const day = dayOf(timeOf(row))
    const last = days.at(-1)
    if (last?.day === day) {
      last.rows.push(row)
    } else {
      days.push({ day, rows: [row] })
    }
  }
  return days
}
