/*
 * bookings - periods, how a form shows them in this browser's zone, and bookings that belong together. Pure.
 */
import type { Vm } from '../core/types'
import { localMs, localText } from './format'
import { clock } from './holding'

export const HOUR_MS = 3_600_000
const STEP_MS = HOUR_MS / 4
const USUAL_MS = 4 * HOUR_MS

export interface Period {
  readonly fromMs: number
  readonly toMs: number
}

/** Bookings of one user with the same name and times, as one request makes them. */
export interface Group extends Period {
  readonly key: string
  readonly first: Vm
  readonly vms: readonly Vm[]
}

/** "14:00 to 18:00", with the dates that differ. */
export function periodText({ fromMs, toMs }: Period, now: number): string {
  return `${clock(fromMs, now)} to ${clock(toMs, fromMs)}`
}

export function periodOf({ terms }: Vm): Period {
  return { fromMs: terms?.startsMs ?? 0, toMs: terms?.endsMs ?? 0 }
}

/** For a request. */
export function timesOf({ fromMs, toMs }: Period): { starts_at: string; ends_at: string } {
  return { starts_at: new Date(fromMs).toISOString(), ends_at: new Date(toMs).toISOString() }
}

/** The earliest first. */
export function groupsOf(vms: readonly Vm[]): Group[] {
  const groups = new Map<string, Group & { vms: Vm[] }>()
  for (const vm of vms.filter(({ state }) => state === 'booked')) {
    const period = periodOf(vm)
    const key = [vm.subject, vm.name || vm.id, period.fromMs, period.toMs, vm.terms?.missed].join()
    const group = groups.get(key) ?? { ...period, key, first: vm, vms: [] }
    group.vms.push(vm)
    groups.set(key, group)
  }
  return [...groups.values()].sort((a, b) => a.fromMs - b.fromMs || (a.key < b.key ? -1 : 1))
}

/** A booking within the gap that begins near `atMs`, in quarters of an hour where the gap allows that. */
export function proposal(gap: Period, atMs: number): Period {
  const inner = { fromMs: Math.ceil(gap.fromMs / STEP_MS) * STEP_MS, toMs: Math.floor(gap.toMs / STEP_MS) * STEP_MS }
  const { fromMs, toMs } = inner.toMs > inner.fromMs ? inner : gap
  const start = Math.max(fromMs, Math.min(Math.floor(atMs / STEP_MS) * STEP_MS, toMs - STEP_MS))
  return { fromMs: start, toMs: Math.min(start + USUAL_MS, toMs) }
}

/** The start of that hour on the wall. Date's setters would leave the second of two repeated hours for the first. */
export function hourOf(ms: number): number {
  return ms - ((ms - new Date(ms).getTimezoneOffset() * 60_000) % HOUR_MS)
}

/** What a form proposes if the user has pointed at no time. */
export function usualPeriod(now: number): Period {
  return proposal({ fromMs: 0, toMs: Infinity }, hourOf(now + 1.5 * HOUR_MS))
}

/** Two datetime-local fields. A time that the user has not edited keeps its instant, even in an hour that is repeated. */
export interface TypedPeriod {
  from: string
  until: string
  readonly given: Period
}

export function typedPeriod(given: Period): TypedPeriod {
  return { from: localText(given.fromMs), until: localText(given.toMs), given }
}

/** The period, or why the fields are none. */
export function readPeriod({ from, until, given }: TypedPeriod): Period | string {
  const fromMs = from === localText(given.fromMs) ? given.fromMs : localMs(from)
  const toMs = until === localText(given.toMs) ? given.toMs : localMs(until)
  if (from === '' || until === '') {
    return 'Enter a date and a time in both fields.'
  }
  if (fromMs === null || toMs === null) {
    return `A change of daylight time skips or repeats ${(fromMs === null ? from : until).slice(-5)} on that day. Choose another time.`
  }
  return toMs > fromMs ? { fromMs, toMs } : 'The end must be after the start.'
}
