/*
 * bookings - reservations of whole machines for a later time, and the gaps between them.
 */
import { ask, objects, text, time } from './api'
import { clock } from './holding'

const PAGES_MAX = 16
const STEP_MS = 900_000

export interface Booking {
  readonly id: string
  readonly name: string
  readonly subject: string
  readonly machine: string
  readonly startsMs: number
  readonly endsMs: number
  /** Its time has passed without a start. It blocks nobody. */
  readonly missed: boolean
}

export interface Gap {
  readonly fromMs: number
  /** Infinity: no booking follows. */
  readonly toMs: number
}

/** The earliest first. `isComplete`: every peer has answered, and the list is not cut. */
export async function listBookings(): Promise<{ bookings: Booking[]; isComplete: boolean }> {
  const bookings: Booking[] = []
  let isComplete = true
  let after = ''
  for (let page = 0; page === 0 || (after !== '' && page < PAGES_MAX); page++) {
    const answer = await ask('GET', `/v1/vms?state=booked&limit=500${after && `&after=${encodeURIComponent(after)}`}`)
    for (const one of objects(answer, 'vms')) {
      bookings.push({ id: text(one, 'id'), name: text(one, 'name'), subject: text(one, 'subject'), machine: text(one, 'machine'), startsMs: time(one, 'starts_at'), endsMs: time(one, 'ends_at'), missed: one['missed'] === true })
    }
    const { next, unreachable } = answer
    isComplete &&= !Array.isArray(unreachable) || unreachable.length === 0
    after = typeof next === 'string' || (typeof next === 'number' && next > 0) ? String(next) : ''
  }
  return { bookings: bookings.sort((a, b) => a.startsMs - b.startsMs), isComplete: isComplete && after === '' }
}

/** "14:00 to 18:00", with the dates that differ. */
export function periodText(fromMs: number, toMs: number, now: number): string {
  return toMs === Infinity ? `from ${clock(fromMs, now)}` : `${clock(fromMs, now)} to ${clock(toMs, fromMs)}`
}

/** Where a booking fits, in quarters of an hour. The machine's holders leave at `freeMs`, and a cleaning follows each use. */
export function gapsOf(bookings: readonly Booking[], freeMs: number, cleanMs: number, now: number): Gap[] {
  const gaps: Gap[] = []
  let earliest = Math.max(now, freeMs === 0 ? 0 : freeMs + cleanMs)
  for (const { startsMs, endsMs } of [...bookings, { startsMs: Infinity, endsMs: Infinity }]) {
    const gap = { fromMs: Math.ceil(earliest / STEP_MS) * STEP_MS, toMs: Math.floor((startsMs - cleanMs) / STEP_MS) * STEP_MS }
    if (gap.toMs > gap.fromMs) {
      gaps.push(gap)
    }
    earliest = Math.max(earliest, endsMs + cleanMs)
  }
  return gaps
}

/** A booking of `lengthMs` within the gap, which begins near `atMs`. */
export function proposal({ fromMs, toMs }: Gap, atMs: number, lengthMs: number): Gap {
  const start = Math.max(fromMs, Math.min(Math.floor(atMs / STEP_MS) * STEP_MS, toMs - STEP_MS))
  return { fromMs: start, toMs: Math.min(start + lengthMs, toMs) }
}

/** The value of a datetime-local field, in this browser's zone. */
export function localText(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16)
}

/** Null: the text is no time, or a change of daylight time skips or repeats it. */
export function localMs(value: string): number | null {
  const ms = new Date(value).getTime()
  const readings = Number.isNaN(ms) ? [] : [-60, -30, 0, 30, 60].filter((minutes) => localText(ms + minutes * 60_000) === value)
  return readings.length === 1 ? ms : null
}
