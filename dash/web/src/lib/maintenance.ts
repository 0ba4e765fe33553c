/*
 * maintenance - the answer of POST /v1/maintenances. The server has decided all of it. Pure.
 */
import { dayClock } from './format'
import { holdingText, type Holding } from './holdings'

export interface PlannedMachine {
  readonly machine: string
  /** Its maintenance booking, if it has one already. */
  readonly vm: string | null
  readonly free_by: string
  readonly shorten: readonly Holding[]
  readonly cancel: readonly Holding[]
  readonly obstacle: { readonly code: string; readonly text: string } | null
  readonly in_the_way: readonly Holding[]
  readonly cordoned: boolean
  readonly down: boolean
  readonly late: boolean
}

export interface Maintenance {
  readonly name: string
  readonly starts_at: string
  readonly ends_at: string
  readonly possible: boolean
  readonly applied: boolean
  readonly machines: readonly PlannedMachine[]
}

/** The server's texts have options of the command, and times in UTC. */
const OBSTACLES: Readonly<Record<string, string>> = {
  allocation: 'Only reservations can be shortened. End or move what is in the way:',
  maintenance: 'It has another maintenance then:',
}

/** What the maintenance does to one machine, or has done. Empty: it only books it. */
export function stepsOf(one: PlannedMachine, applied: boolean): string[] {
  const obstacle = one.obstacle === null ? [] : [[OBSTACLES[one.obstacle.code] ?? one.obstacle.text, one.in_the_way.map(holdingText).join('; ')].join(' ').trim()]
  return [
    ...obstacle,
    ...one.shorten.map((held) => `${applied ? 'Shortened' : 'Shortens'} to ${dayClock(Date.parse(one.free_by))}: ${holdingText(held)}`),
    ...one.cancel.map((booking) => `${applied ? 'Cancelled' : 'Cancels'} ${holdingText(booking)}`),
    ...(one.vm !== null && !applied ? ['It is booked for this maintenance already.'] : []),
    ...(one.cordoned ? ['It is cordoned, and is booked all the same.'] : []),
    ...(one.down ? ['It stays down until a check passes.'] : []),
    ...(one.late ? ["The maintenance starts late, after the holder's cleaning."] : []),
  ]
}

/** Whether two plans end the same reservations and bookings of the same machines. */
export function isSamePlan(a: Maintenance, b: Maintenance): boolean {
  const effects = ({ machines }: Maintenance): string => JSON.stringify(machines.map(({ machine, shorten, cancel }) => [machine, [...shorten, ...cancel].map(({ id }) => id)]))
  return effects(a) === effects(b)
}
