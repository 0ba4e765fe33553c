/*
 * line - the routes of the line of launches that wait for room.
 */
import { ask, number, objects, text, texts, time, type Json, type Spec } from './api'
import { bytes, plural } from './format'

export interface Waiter {
  readonly subject: string
  readonly position: number
  readonly turn: boolean
  readonly urgent: boolean
  readonly atQuota: boolean
  readonly arrivedMs: number
  /** 0: it has no expected start, and `noStart` may say why. */
  readonly startMs: number
  readonly noStart: string
  readonly wants: string
  /** Those of the machines asked about for which it waits. */
  readonly machines: readonly string[]
}

/** What the cluster gives a reservation that asks only for devices. */
export const MEMORY_MIN = 1e6

/** "a whole machine with gpu=a100 in FRA" */
export function demandText(spec: Spec): string {
  const cores = spec.cores ? plural(spec.cores, 'core') : ''
  const memory = (spec.memory ?? 0) > MEMORY_MIN || !spec.devices ? bytes(spec.memory ?? 0) : ''
  const parts = spec.whole_machine === true ? ['a whole machine'] : memory === '' && (spec.cores ?? 0) <= 1 ? [] : [cores, memory]
  const size = [...parts, spec.devices && `the devices ${spec.devices}`].filter((part) => part).join(' and ')
  return [
    (spec.count ?? 1) > 1 ? `${spec.count} × ${size}` : size,
    spec.where && `with ${spec.where}`,
    spec.candidates?.length && `(${spec.candidates.join(', ')})`,
    spec.region && spec.region.toLowerCase() !== 'any' && `in ${spec.region}`,
  ]
    .filter((part) => part)
    .join(' ')
}

function partText(from: Json): string {
  return demandText({
    region: text(from, 'region'),
    whole_machine: from['whole_machine'] === true,
    cores: number(from, 'cores'),
    memory: number(from, 'memory_bytes'),
    count: number(from, 'count'),
    where: texts(from, 'where').join(','),
    devices: texts(from, 'devices').join(','),
    candidates: texts(from, 'candidates'),
  })
}

export function waiterOf(from: Json): Waiter {
  return {
    subject: text(from, 'subject'),
    position: number(from, 'position'),
    turn: from['turn'] === true,
    urgent: from['urgent'] === true,
    atQuota: from['at_quota'] === true,
    arrivedMs: time(from, 'arrived_at'),
    startMs: time(from, 'expected_start_at'),
    noStart: text(from, 'no_start'),
    machines: texts(from, 'machines'),
    wants: [from, ...objects(from, 'and')].map(partText).join(', and '),
  }
}

export interface Line {
  readonly waiters: readonly Waiter[]
  readonly more: boolean
  /** Its node has only just taken it over, so some waiters may still return. */
  readonly isIncomplete: boolean
}

/** The first page. With names and commas, it has only those who wait for these machines. */
export async function listWaiters(machines = ''): Promise<Line> {
  const answer = await ask('GET', `/v1/line${machines && `?machine=${encodeURIComponent(machines)}`}`)
  return { waiters: objects(answer, 'waiters').map(waiterOf), more: Boolean(answer['next']), isIncomplete: answer['incomplete'] === true }
}
