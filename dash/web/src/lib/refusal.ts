/*
 * refusal - a refusal in the page's own words, from its fields. The server's hint is for the command line and for
 * programs, so no page about machines shows it. Pure.
 */
import { ApiError, careOf, isObject, number, objects, reasonOf, text, texts, time, type Json } from './api'
import { count, plural } from './format'
import { periodText } from './bookings'
import { careText, clock, cordonText } from './holding'

const MACHINES_SHOWN = 3
const HOLDERS_SHOWN = 3

function sentence(words: string): string {
  return /[.!?]$/.test(words) ? words : `${words}.`
}

function holderText(holder: Json, now: number): string {
  const end = time(holder, 'ends_at')
  const until = end > 0 ? `until ${clock(end, now)}` : ''
  return `${text(holder, 'subject')} ${holder['held'] === true ? `while a command runs${until && `, at most ${until}`}` : until || 'without an end'}`
}

function bookedText(booking: Json, now: number): string {
  return `for ${periodText({ fromMs: time(booking, 'starts_at'), toMs: time(booking, 'ends_at') }, now)}`
}

function obstacleText(obstacle: Json, now: number): string {
  const [machine, state] = [text(obstacle, 'machine'), text(obstacle, 'state')]
  const holders = objects(obstacle, 'holders')
  const care = careOf(obstacle)
  if (state === 'cordoned') {
    return `${machine} is c${cordonText({ cordonedBy: text(obstacle, 'cordoned_by'), cordonReason: text(obstacle, 'cordon_reason') }).slice(1)}`
  }
  const [booking] = objects(obstacle, 'bookings')
  if (booking !== undefined && holders.length === 0) {
    return `${machine} is booked by ${text(booking, 'subject')} ${bookedText(booking, now)}`
  }
  if (holders.length > 0) {
    const others = holders.length > HOLDERS_SHOWN || obstacle['holders_incomplete'] === true ? ', and by others' : ''
    const booked = booking === undefined ? '' : `, and booked by ${text(booking, 'subject')} from ${clock(time(booking, 'starts_at'), now)}`
    return `${machine} is held by ${holders.slice(0, HOLDERS_SHOWN).map((holder) => holderText(holder, now)).join(', and by ')}${others}${booked}`
  }
  if (care !== null) {
    return `${machine}: ${careText(care, now)}`
  }
  return `${machine} is ${state === 'cleaning' ? 'being cleaned' : state === 'down' || state === 'unreachable' ? state : 'in use'}`
}

function noRoomText({ code, fields }: ApiError, now: number): string {
  const shown = objects(fields, 'obstacles').slice(0, MACHINES_SHOWN)
  const others = number(fields, 'obstacle_count') - shown.length
  if (fields['cause'] === 'EARLIER_WAITERS') {
    return ['Others already wait for these machines.', ...shown.filter((one) => objects(one, 'holders').length > 0).map((one) => sentence(obstacleText(one, now)))].join(' ')
  }
  if (shown.length === 0) {
    return code === 'CORDONED' ? 'Every suitable machine is closed for now.' : 'No suitable machine has room now.'
  }
  return shown.map((one) => sentence(obstacleText(one, now))).join(' ') + (others > 0 ? ` ${count(others)} more ${others === 1 ? 'is' : 'are'} not free either.` : '')
}

function isNoRoom({ code }: ApiError): boolean {
  return code === 'REGION_FULL' || code === 'CORDONED'
}

/** A place in the line may get what was refused. */
export function canWait(thrown: unknown): boolean {
  return thrown instanceof ApiError && (isNoRoom(thrown) || thrown.fields['cause'] === 'QUOTA_IN_USE')
}

/** "No machine has the label “bord”." Empty: there are no such keys. */
export function unknownKeysText(keys: readonly string[]): string {
  return keys.length === 0 ? '' : `No machine has the label${keys.length > 1 ? 's' : ''} “${keys.join('”, “')}”.`
}

/** The server's message about a token has a time in UTC. Empty: the refusal is about something else. */
export function tokenText({ code, fields }: ApiError): string {
  return fields['cause'] === 'TOKEN_REVOKED' ? 'The token was revoked.' : code === 'TOKEN_EXPIRED' ? 'The token has expired.' : ''
}

/** Of any request about machines. */
export function refusalText(thrown: unknown): string {
  if (!(thrown instanceof ApiError) || thrown.status === 0) {
    return reasonOf(thrown)
  }
  if (text(thrown.fields, 'field') !== '') {
    return 'The time must be a duration such as 90m, 4h or 7d, of at most a year.'
  }
  const { period } = thrown.fields
  if (isObject(period)) {
    return `${text(period, 'summary')} ${bookedText(period, Date.now())}.`
  }
  const again = thrown.code === 'RATE' && thrown.retryAfterS > 0 ? ` Try again in ${plural(thrown.retryAfterS, 'second')}.` : thrown.status >= 500 ? ' Try again in a moment.' : ''
  return tokenText(thrown) || sentence(thrown.message) + again
}

/** Of a launch, or of a place in the line. */
export function launchRefusalText(thrown: unknown, now: number): string {
  if (!(thrown instanceof ApiError)) {
    return reasonOf(thrown)
  }
  if (isNoRoom(thrown)) {
    return noRoomText(thrown, now)
  }
  if (thrown.code === 'NO_MATCH') {
    return unknownKeysText(texts(thrown.fields, 'unknown_keys')) || 'No machine meets these conditions and has these devices.'
  }
  return thrown.code === 'TOO_LARGE' ? 'The suitable machines are too few, or lack the cores, the memory or the devices, even when they are empty.' : refusalText(thrown)
}
