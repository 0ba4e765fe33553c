/*
 * ends - why an allocation has ended, in words. Pure.
 */
import type { Change } from '../core/types'

/** "its time was up", or "ada released it: new kernel". Empty: the cause is not known. */
export function causeText({ endCause, by, endReason }: Pick<Change, 'endCause' | 'by' | 'endReason'>, reader: string): string {
  if (endCause === 'expired') {
    return 'its time was up'
  }
  if (endCause === 'lease_lost') {
    return 'its command stopped renewing it'
  }
  return by === '' ? (endCause === 'released' ? 'its owner released it' : '') : `${by === reader ? 'you' : by} released it${endReason ? `: ${endReason}` : ''}`
}
