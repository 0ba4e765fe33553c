/*
 * quotas - the answer of GET /v1/quotas, and a quota in words. Pure.
 */
import type { Incomplete } from '../lib/absent'
import { bytes, count } from '../lib/format'
import { period } from '../lib/period'

export interface Quota {
  readonly subject: string | null
  readonly vms_max: number | null
  readonly cores_max: number | null
  readonly memory_max_bytes: number | null
  readonly ttl_max_s: number | null
  readonly devices_max: Readonly<Record<string, number>>
  readonly inherited: boolean
  readonly unlimited: boolean
  /** The default quota has no use. */
  readonly vms?: number
  readonly cores?: number
  readonly memory_bytes?: number
  readonly devices?: Readonly<Record<string, number>>
}

export interface Quotas extends Incomplete {
  readonly quotas: readonly Quota[]
  readonly default: Quota | null
  readonly uncounted: boolean
}

/** "1 of 4 VMs, 0 of 2 gpu, 8 h for each reservation". Empty: it has no limit. */
export function limitsOf(quota: Quota): string {
  const part = (used: number | undefined, max: number | null, unit: string, show = count): string[] => (max === null ? [] : [`${used === undefined ? '' : `${show(used)} of `}${show(max)}${unit}`])
  return [
    ...part(quota.vms, quota.vms_max, quota.vms_max === 1 ? ' VM' : ' VMs'),
    ...part(quota.cores, quota.cores_max, quota.cores_max === 1 ? ' core' : ' cores'),
    ...part(quota.memory_bytes, quota.memory_max_bytes, '', bytes),
    ...Object.entries(quota.devices_max).flatMap(([kind, max]) => part(quota.devices?.[kind], max, ` ${kind}`)),
    ...part(undefined, quota.ttl_max_s, ' for each reservation', period),
  ].join(', ')
}
