/*
 * event-kinds - the words of `flyrpc` for each kind of event (proto/events/event_kind.h), and its tone. Pure.
 */
import type { Change } from '../core/types'
import { dayClock } from './format'
import type { Tone } from './status'

export const KINDS: Readonly<Record<string, readonly [tone: Tone, words: string]>> = {
  unknown: ['idle', 'changed'],
  added: ['ok', 'was added'],
  resized: ['ok', 'was resized'],
  reconfigured: ['ok', 'was reconfigured'],
  removed: ['idle', 'was removed'],
  cordoned: ['shut', 'was cordoned'],
  uncordoned: ['ok', 'was uncordoned'],
  cleaning_due: ['busy', 'began to wait for its cleaning'],
  cleaning: ['busy', 'began its cleaning'],
  cleaning_failed: ['warn', 'failed its cleaning'],
  partly_cleaned: ['busy', 'was cleaned in part'],
  cleaned: ['ok', 'was cleaned and became ready'],
  declared_ready: ['ok', 'was declared ready'],
  down: ['bad', 'failed its check and went down'],
  up: ['ok', 'passed its check and became ready'],
  launched: ['ok', 'was launched'],
  reserved: ['ok', 'was reserved'],
  booked: ['ok', 'was booked'],
  maintenance_booked: ['shut', 'was booked for a maintenance'],
  moved: ['ok', 'was moved to another time'],
  left_time: ['idle', 'gave up its former time'],
  booking_began: ['ok', 'began its booked time'],
  missed: ['warn', 'missed its booked time'],
  cancelled: ['idle', 'was cancelled'],
  extended: ['ok', 'was extended'],
  shortened: ['ok', 'was shortened'],
  idle: ['idle', 'was shortened for being idle'],
  renewed: ['ok', 'got a longer lease'],
  revoked: ['idle', 'was revoked'],
  guest_allowed: ['ok', 'got a guest'],
  guest_removed: ['idle', 'lost a guest'],
  offered: ['ok', 'was offered to another user'],
  offer_withdrawn: ['idle', 'had its offer withdrawn'],
  handed_over: ['idle', 'was handed over'],
  taken_over: ['ok', 'was taken over'],
  starting: ['busy', 'began to start'],
  started: ['ok', 'started'],
  stopping: ['busy', 'began to stop'],
  stopped: ['idle', 'stopped'],
  failed: ['bad', 'failed'],
  expired: ['idle', 'expired'],
  released: ['idle', 'was released'],
  lease_lost: ['idle', 'lost its lease'],
  destroyed: ['idle', 'was destroyed'],
}

export interface Deed {
  readonly tone: Tone
  /** It follows the name of the machine or the VM. */
  readonly did: string
}

/** `many`: of several machines. */
export function deedOf({ kind }: Pick<Change, 'kind'>, many = false): Deed {
  const [tone, words] = KINDS[kind] ?? ['idle', kind.replaceAll('_', ' ')]
  return { tone, did: many ? words.replace(/^was /, 'were ').replace(' its ', ' their ') : words }
}

/** The time that was booked, or the new end. Empty: the event is about neither. */
export function timesOf({ type, kind, startsMs, endsMs }: Change): string {
  const until = endsMs === undefined ? '' : `until ${dayClock(endsMs)}`
  if (type.endsWith('booked') && startsMs !== undefined) {
    return `from ${dayClock(startsMs)} ${until}`.trim()
  }
  return ['booking_began', 'extended', 'shortened', 'idle'].includes(kind) ? until : ''
}
