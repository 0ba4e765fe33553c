/*
 * ends - when and why VMs have ended, from the history.
 */
import { ask, objects, text, time, type Json } from './api'

export interface End {
  readonly vm: string
  readonly name: string
  readonly machine: string
  readonly timeMs: number
  /** "expired", "released", "lease_lost" or "destroyed". Empty: it is not known. */
  readonly cause: string
  readonly by: string
  readonly reason: string
  readonly reserved: boolean
}

function endOf(from: Json): End {
  return {
    vm: text(from, 'vm'),
    name: text(from, 'name'),
    machine: text(from, 'machine'),
    timeMs: time(from, 'time'),
    cause: text(from, 'end_cause'),
    by: text(from, 'by'),
    reason: text(from, 'end_reason'),
    reserved: from['reserved'] === true,
  }
}

/** The newest ends that the history's parameters select. */
export async function readEnds(query: Record<string, string>): Promise<End[]> {
  return objects(await ask('GET', `/v1/history?${new URLSearchParams({ ...query, type: 'vm_destroyed' })}`), 'changes').map(endOf)
}

/** "its time was up", or "ada released it: new kernel". Empty: the cause is not known. */
export function causeText({ cause, by, reason }: Pick<End, 'cause' | 'by' | 'reason'>, reader: string): string {
  if (cause === 'expired') {
    return 'its time was up'
  }
  if (cause === 'lease_lost') {
    return 'its command stopped renewing it'
  }
  return by === '' ? (cause === 'released' ? 'its owner released it' : '') : `${by === reader ? 'you' : by} released it${reason && `: ${reason}`}`
}
