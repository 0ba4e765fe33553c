/*
 * detached - the routes of the requests for which an edge waits, and of the notices about reservations.
 */
import { ask, objects, text, texts, time, type Json, type Spec } from './api'
import { waiterOf } from './line'

/** The most that an edge waits. */
const WAIT = '24h'

/** The cluster's own sentences for these have a time in UTC. */
const TOKEN_REFUSALS: Readonly<Record<string, string>> = {
  TOKEN_EXPIRED: 'the sign-in that made it has expired',
  TOKEN_INVALID: 'the sign-in that made it is no longer valid',
}

export interface Detached {
  readonly key: string
  /** "waiting", "reserved", "cancelled", "timed_out" or "failed" */
  readonly state: string
  readonly name: string
  readonly wants: string
  /** 0: it has no place at the moment. */
  readonly position: number
  readonly atQuota: boolean
  /** These two: as in Waiter. */
  readonly startMs: number
  readonly noStart: string
  readonly untilMs: number
  readonly cancelledBy: string
  readonly refusal: string
  readonly vms: readonly Json[]
}

export interface Notice {
  readonly id: string
  /** A row of the table in docs/reference/RESERVATIONS.md. */
  readonly kind: string
  readonly vm: string
  readonly name: string
  readonly machine: string
  /** Of a booking that had not started, or else 0. */
  readonly startsMs: number
  readonly endsMs: number
  readonly by: string
  readonly reason: string
  /** Of the kind "ended": `by` has accepted the owner's offer. */
  readonly isTaken: boolean
}

function detachedOf(from: Json): Detached {
  const detached = (from['detached'] ?? {}) as Json
  const { wants, position, atQuota, startMs, noStart } = waiterOf(from)
  return {
    key: text(detached, 'key'),
    state: text(from, 'state'),
    name: text(from, 'name'),
    wants,
    position,
    atQuota,
    startMs,
    noStart,
    untilMs: time(detached, 'until'),
    cancelledBy: text(from, 'cancelled_by'),
    refusal: TOKEN_REFUSALS[text(from, 'refusal_reason')] ?? text(from, 'refusal'),
    vms: objects(from, 'vms'),
  }
}

export async function detach(spec: Spec, key: string): Promise<Detached> {
  return detachedOf(await ask('POST', '/v1/detached', { launch: spec, wait: WAIT }, { 'Idempotency-Key': key }))
}

/** The user's own, and the edges that did not answer. */
export async function listDetached(): Promise<{ waiters: Detached[]; unreachable: string[] }> {
  const answer = await ask('GET', '/v1/detached')
  return { waiters: objects(answer, 'waiters').map(detachedOf), unreachable: texts(answer, 'unreachable') }
}

/** False: no edge that answers knows the key. */
export async function withdraw(key: string): Promise<boolean> {
  return objects(await ask('DELETE', `/v1/detached?key=${encodeURIComponent(key)}`), 'waiters').length > 0
}

export async function listNotices(): Promise<Notice[]> {
  return objects(await ask('GET', '/v1/notices'), 'notices').map((from) => ({
    id: text(from, 'id'),
    kind: text(from, 'kind'),
    vm: text(from, 'vm'),
    name: text(from, 'name'),
    machine: text(from, 'machine'),
    startsMs: time(from, 'starts_at'),
    endsMs: time(from, 'ends_at'),
    by: text(from, 'by'),
    reason: text(from, 'reason'),
    isTaken: from['taken'] === true,
  }))
}

/** Why a wait has ended without a reservation. Empty: it has not, or the reader has ended it. */
export function lossText({ state, cancelledBy, refusal }: Detached, reader: string): string {
  if (state === 'cancelled') {
    return cancelledBy === '' || cancelledBy === reader ? '' : `${cancelledBy} has cancelled the request.`
  }
  return state === 'timed_out' ? 'No turn came in time.' : state === 'failed' ? `The cluster has refused it: ${refusal}.` : ''
}
