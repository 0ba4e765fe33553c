/*
 * offers - what would work instead of a refused request, from the times in the refusal's obstacles. Pure.
 */
import { ApiError, number, objects, text, texts, time, type Json, type Spec } from '../lib/api'
import { periodText, timesOf } from '../lib/bookings'
import { plural } from '../lib/format'
import { clock } from '../lib/holding'
import { period } from '../lib/period'

export interface Offer<T> {
  readonly words: string
  /** The button's text. */
  readonly verb: string
  readonly request: T
}

const NO_TIME: Readonly<Record<string, string>> = {
  endless_holder: 'No time works until its holder or an admin gives that reservation an end.',
  calendar_full: 'No time works until one of its bookings has started or is given up, because it has as many as it can.',
  too_far: 'It has no later gap of that length within the time that can be booked.',
  quota: 'No time works while your reservations without an end leave too little of your quota.',
}

function obstaclesOf(thrown: unknown): Json[] {
  return thrown instanceof ApiError ? objects(thrown.fields, 'obstacles') : []
}

/** The obstacle with the latest or the earliest such time. */
function best(obstacles: readonly Json[], field: string, order: 1 | -1): Json | undefined {
  return obstacles.filter((one) => time(one, field) > 0).sort((a, b) => order * (time(a, field) - time(b, field)))[0]
}

/** An earlier end with the same start. */
export function shorterOffer(thrown: unknown, now: number): Offer<{ machine: string; endsMs: number }> | null {
  const found = best(obstaclesOf(thrown), 'free_until', -1)
  if (found === undefined) {
    return null
  }
  const [machine, endsMs, cleanS] = [text(found, 'machine'), time(found, 'free_until'), number(found, 'clean_s')]
  const isQuota = texts(found, 'why_not').includes('quota_in_use') && objects(found, 'bookings').length === 0
  const why = !isQuota && cleanS > 0 ? `, because a cleaning takes ${period(cleanS)}` : ''
  return { words: `${machine} ${isQuota ? 'fits your quota' : 'is free'} until ${clock(endsMs, now)}${why}.`, verb: `until ${clock(endsMs, now)}`, request: { machine, endsMs } }
}

/** One machine's times say nothing certain about a request for several, so its refusal has times of its own. */
function groupOffers({ fields }: ApiError, spec: Spec, now: number): Offer<Spec>[] {
  const times = { fromMs: time(fields, 'bookable_from'), toMs: time(fields, 'bookable_until') }
  const count = number(fields, 'bookable_count')
  return [
    ...(count > 0 && count < (spec.count ?? 1) ? [{ words: `Only ${plural(count, 'machine')} ${count === 1 ? 'is' : 'are'} free then.`, verb: `Book ${count}`, request: { ...spec, count } }] : []),
    ...(times.fromMs > 0 ? [{ words: `All ${spec.count} are free from ${clock(times.fromMs, now)}.`, verb: `Book ${periodText(times, now)}`, request: { ...spec, ...timesOf(times) } }] : []),
  ]
}

export function offersFor(thrown: unknown, spec: Spec, now: number): Offer<Spec>[] {
  if ((spec.count ?? 1) > 1) {
    return thrown instanceof ApiError ? groupOffers(thrown, spec, now) : []
  }
  const { ttl, where, ...rest } = spec
  const on = (machine: string): Spec => ({ ...rest, region: 'any', candidates: [machine] })
  const offers: Offer<Spec>[] = []
  const shorter = shorterOffer(thrown, now)
  if (shorter !== null) {
    const { machine, endsMs } = shorter.request
    const verb = `${spec.starts_at === undefined ? 'Reserve' : 'Book'} ${shorter.verb}`
    offers.push({ words: `A shorter time works: ${shorter.words}`, verb, request: { ...on(machine), ends_at: new Date(endsMs).toISOString() } })
  }
  const later = best(obstaclesOf(thrown).filter((one) => time(one, 'bookable_until') > 0), 'free_from', 1)
  if (later !== undefined && (ttl !== undefined || spec.ends_at !== undefined)) {
    const times = { fromMs: time(later, 'free_from'), toMs: time(later, 'bookable_until') }
    const cleanS = number(later, 'clean_s')
    const words = `${text(later, 'machine')} can be booked from ${clock(times.fromMs, now)}${cleanS > 0 ? `, which leaves ${period(cleanS)} for a cleaning` : ''}.`
    offers.push({ words, verb: `Book ${periodText(times, now)}`, request: { ...on(text(later, 'machine')), ...timesOf(times) } })
  }
  return offers
}

/** Why no later time is offered for a booking. Empty: one is, or the refusal itself says why. */
export function noTimeText(thrown: unknown): string {
  const obstacles = obstaclesOf(thrown)
  return obstacles.some((one) => time(one, 'free_from') > 0) ? '' : (NO_TIME[text(obstacles[0] ?? {}, 'no_time')] ?? '')
}

/** A share cannot be booked, so its later time is no offer. Empty: no time is known. */
export function laterShareText(thrown: unknown, spec: Spec, now: number): string {
  const first = spec.whole_machine === true || (spec.count ?? 1) > 1 ? undefined : best(obstaclesOf(thrown), 'free_from', 1)
  return first === undefined ? '' : `${text(first, 'machine')} has room for it from ${clock(time(first, 'free_from'), now)}.`
}
