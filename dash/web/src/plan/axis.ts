/*
 * axis - the part of the calendar that the timeline shows, and its days and hours in this browser's zone. Pure.
 */
import { HOUR_MS, type Period } from '../lib/bookings'

export interface Span {
  readonly title: string
  readonly hours: number
  /** Between two marks within a day. 0: it has none. */
  readonly stepHours: number
}

export const DAY: Span = { title: '1 day', hours: 24, stepHours: 6 }
const WEEK: Span = { title: '7 days', hours: 7 * 24, stepHours: 0 }
const MONTH: Span = { title: '30 days', hours: 30 * 24, stepHours: 0 }
export const SPANS: readonly Span[] = [
  { title: '4 hours', hours: 4, stepHours: 1 },
  { title: '12 hours', hours: 12, stepHours: 3 },
  DAY,
  { title: '2 days', hours: 48, stepHours: 12 },
  WEEK,
  MONTH,
]

export function midnightOf(ms: number): number {
  return new Date(ms).setHours(0, 0, 0, 0)
}

/** By the clock on the wall, so that a day stays a day when daylight time changes. */
export function addHours(ms: number, hours: number): number {
  return Math.abs(hours) < 24 ? ms + hours * HOUR_MS : new Date(ms).setHours(new Date(ms).getHours() + hours)
}

/** A week, or the fewest days that show the period. */
export function spanFor(period: Period | null): Span {
  return period === null ? WEEK : (SPANS.find(({ hours }) => hours >= 24 && addHours(midnightOf(period.fromMs), hours) >= period.toMs) ?? MONTH)
}

/** Where the view begins one span later or earlier. Views of whole days begin at midnight. */
export function turned(view: Period, span: Span, direction: 1 | -1): number {
  return addHours(span.hours >= 24 ? midnightOf(view.fromMs) : new Date(view.fromMs).setMinutes(0, 0, 0), direction * span.hours)
}

/** From 0 to 1. */
export function place({ fromMs, toMs }: Period, ms: number): number {
  return Math.max(0, Math.min(1, (ms - fromMs) / (toMs - fromMs)))
}

/** Each from its midnight to the next, although the view may have only a part of the first and the last. */
export function daysOf(view: Period): Period[] {
  const days: Period[] = []
  for (let fromMs = midnightOf(view.fromMs); fromMs < view.toMs; ) {
    const toMs = midnightOf(fromMs + 36 * HOUR_MS)
    days.push({ fromMs, toMs })
    fromMs = toMs
  }
  return days
}

/** The round hours within the view. An hour that is skipped has no mark. */
export function hoursOf(view: Period, stepHours: number): number[] {
  const hours = stepHours === 0 ? [] : Array.from({ length: 24 / stepHours }, (_, i) => i * stepHours)
  const marks = daysOf(view).flatMap((day) => hours.map((hour) => new Date(day.fromMs).setHours(hour)))
  return [...new Set(marks)].filter((ms) => ms > view.fromMs && ms < view.toMs)
}
