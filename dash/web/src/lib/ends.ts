/*
 * ends - why an allocation has ended, in words. Pure.
 */
import type { Change } from '../core/types'

const CAUSES: Readonly<Record<string, string>> = {
  expired: 'its time was up',
  lease_lost: 'its command stopped renewing it',
  missed: 'the machine was not free in time',
}
const DEEDS: Readonly<Record<string, string>> = { taken: 'took it over', moved: 'moved it to another time' }

/** "its time was up", or "ada released it: new kernel". Empty: the cause is not known. */
export function causeText({ endCause = '', by, endReason, type }: Pick<Change, 'endCause' | 'by' | 'endReason'> & { type?: string }, reader: string): string {
  const did = DEEDS[endCause] ?? (type === 'vm_unbooked' ? 'cancelled it' : 'released it')
  const who = by === '' ? (endCause === 'released' ? 'its owner' : '') : by === reader ? 'you' : by
  return CAUSES[endCause] ?? (who && `${who} ${did}${endReason ? `: ${endReason}` : ''}`)
}
