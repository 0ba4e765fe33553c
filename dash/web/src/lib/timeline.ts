/*
 * timeline - GET /v1/timeline: the machines of a search with their holders, bookings and gaps, as the cluster judges them.
 */
import type { Vm } from '../core/types'
import { absentOf, type Incomplete } from './absent'
import { ask, isObject, number, objects, text, texts, time, vmOf, type Json } from './api'
import { timesOf, type Period } from './bookings'
import { byEnd, isAllocation } from './holding'
import { rowOf, type MachineRow } from './machines'

export interface Lane {
  readonly machine: MachineRow
  /** The earliest end first. */
  readonly holders: readonly Vm[]
  /** Those in view, the earliest first. */
  readonly bookings: readonly Vm[]
  readonly laterBookings: number
  readonly gaps: readonly Period[]
  /** Why the user cannot have the whole machine now, such as "in_use" or "team". */
  readonly whyNot: readonly string[]
  readonly hasFreeDevices: boolean
  /** Of a free machine. 0: no booking follows. */
  readonly freeUntilMs: number
  /** Of any other. 0: that is not known. */
  readonly freeFromMs: number
}

export interface Question {
  readonly search: string
  /** "free", "taken" or "". */
  readonly show: string
  readonly limit: number
  readonly view: Period
  /** Only machines that could be booked for it count. */
  readonly period: Period | null
}

export interface Timeline {
  readonly question: Question
  readonly lanes: readonly Lane[]
  readonly matching: number
  /** These three count what the search finds. */
  readonly machines: number
  readonly free: number
  readonly withFreeDevices: number
  /** The search as a launch's conditions. Empty: it has other words too. */
  readonly where: string
  readonly bookable: { readonly machines: number; readonly isTruncated: boolean; readonly overQuota: number; readonly awaited: number }
  readonly absent: readonly string[]
}

function laneOf(from: Json): Lane {
  return {
    machine: rowOf(isObject(from['machine']) ? from['machine'] : {}),
    holders: objects(from, 'holders').map(vmOf).filter(isAllocation).sort(byEnd),
    bookings: objects(from, 'bookings').map(vmOf),
    laterBookings: number(from, 'later_bookings'),
    gaps: objects(from, 'gaps').map((gap) => ({ fromMs: time(gap, 'starts_at'), toMs: time(gap, 'ends_at') })),
    whyNot: texts(from, 'why_not'),
    hasFreeDevices: from['has_free_devices'] === true,
    freeUntilMs: time(from, 'free_until'),
    freeFromMs: time(from, 'free_from'),
  }
}

export async function readTimeline(question: Question): Promise<Timeline> {
  const { search, show, limit, view, period } = question
  const { starts_at: since, ends_at: until } = timesOf(view)
  const fields = Object.entries({ search, show, limit: String(limit), since, until, ...(period && timesOf(period)) })
  const answer = await ask('GET', `/v1/timeline?${new URLSearchParams(fields.filter(([, value]) => value !== ''))}`)
  const bookable = isObject(answer['period']) ? answer['period'] : {}
  return {
    question,
    lanes: objects(answer, 'lanes').map(laneOf),
    matching: number(answer, 'matching'),
    machines: number(answer, 'machines'),
    free: number(answer, 'free'),
    withFreeDevices: number(answer, 'with_free_devices'),
    where: text(answer, 'search_where'),
    bookable: { machines: number(bookable, 'machines'), isTruncated: bookable['truncated'] === true, overQuota: number(bookable, 'over_quota'), awaited: number(bookable, 'awaited') },
    absent: absentOf(answer as Incomplete, bookable as Incomplete),
  }
}
