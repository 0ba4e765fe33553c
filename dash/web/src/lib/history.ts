/*
 * history - what happened, in sentences and by day; and how pages of it become one list. Pure.
 */
import type { Change } from '../core/types'
import type { Incomplete } from './absent'
import { timesOf, type Deed } from './event-kinds'
import { isInternal } from './routine'
import { finds } from './search'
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
  /** The answers that lack a peer's older changes. */
  readonly partial?: readonly Incomplete[]
}

/** The types that a filter can name. */
export const VM_TYPES = ['vm_started', 'vm_changed', 'vm_destroyed', 'vm_booked', 'vm_unbooked', 'vm_access']
export const MACHINE_TYPES = ['machine_added', 'machine_resized', 'machine_changed', 'machine_removed', 'machine_cordoned', 'machine_uncordoned']

export const EMPTY: Page = { changes: [], next: '' }
/** A list that is left open begins anew when it is longer. */
const LIST_MAX = 2000

const keyOf = (change: Change): string => `${change.slice}:${change.seq}`

/** Of what the page has heard by itself, what GET /v1/history would tell with this filter. */
export function heard(changes: readonly Change[], { type, region, search = '' }: { type: string; region: string; search?: string }): readonly Change[] {
  const types = type.split(',')
  const matches = (one: Change): boolean => finds(search, [one.by, one.vm, one.name, one.machine])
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

/** What a row says besides its deed: whose reservation it is, its times, and the reason that was given. */
export function detailOf(change: Change): string {
  const { reservation, otherUser, kind } = change
  const holding = reservation === undefined ? '' : `for ${reservation.owner}${reservation.devices === '' ? '' : `, with ${reservation.devices}`}`
  const other = otherUser === undefined ? '' : `${kind === 'taken_over' ? 'from' : kind.startsWith('guest') ? 'guest' : 'to'} ${otherUser}`
  const reason = change.endReason ?? change.cordonReason ?? (kind === 'down' || kind === 'cleaning_failed' ? change.careOutput : undefined)
  const facts = [holding, other, timesOf(change)].filter((part) => part !== '').join(', ')
  return [facts, reason === undefined ? '' : `“${reason}”`].filter((part) => part !== '').join(': ')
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

/** Of GET /v1/team-changes. */
export interface TeamChange {
  readonly type: string
  readonly time: string
  readonly by: string
  readonly owner: string
  readonly team: string | null
}

export function teamHappening({ type, time, by, owner, team }: TeamChange): Happening {
  const did = `${type === 'team_joined' ? 'joined' : 'left'} ${team === null ? 'every team' : `the team ${team}`}`
  return { key: `team:${owner}:${team}:${time}`, tone: type === 'team_joined' ? 'ok' : 'idle', app: `User ${owner}`, did, href: '/users', by, timeMs: Date.parse(time) }
}

/** Of GET /v1/ssh-keys. */
export interface KeyRecord {
  readonly user: string
  readonly fingerprint: string
  readonly added_at: string | null
  readonly added_by: string
  readonly removed_at: string | null
  readonly removed_by: string | null
}

export function keyHappenings(key: KeyRecord): Happening[] {
  const happening = (tone: Deed['tone'], verb: string, time: string | null, by: string): Happening[] =>
    time === null ? [] : [{ key: `key:${key.user}:${key.fingerprint}:${verb}`, tone, app: `User ${key.user}`, did: `${verb} the SSH key ${key.fingerprint}`, href: '/users', by, timeMs: Date.parse(time) }]
  return [...happening('ok', 'got', key.added_at, key.added_by), ...happening('idle', 'lost', key.removed_at, key.removed_by ?? '')]
}

export interface Row {
  readonly change: Change
  /** All that the same happened to in the same moment. */
  readonly machines: Set<string>
  /** Of all of them. */
  readonly regions: Set<string>
}
const TOGETHER_MS = 1000

function together(a: Change, b: Change): boolean {
  return a.vm === '' && b.vm === '' && a.kind === b.kind && a.by === b.by && detailOf(a) === detailOf(b) && Math.abs(a.timeMs - b.timeMs) < TOGETHER_MS
}

/** Newest first, whatever the nodes' clocks did; machines that one user changed together are one row. */
export function byDay(changes: readonly Change[], dayOf: (timeMs: number) => string): { day: string; rows: Row[] }[] {
  const days: { day: string; rows: Row[] }[] = []
  for (const change of [...changes].sort((a, b) => b.timeMs - a.timeMs)) {
    const day = dayOf(change.timeMs)
    const last = days.at(-1)
    const row = last?.rows.at(-1)
    const alone = { change, machines: new Set([change.machine]), regions: new Set([change.region]) }
    if (last?.day !== day) {
      days.push({ day, rows: [alone] })
    } else if (row !== undefined && together(row.change, change)) {
      row.machines.add(change.machine)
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
