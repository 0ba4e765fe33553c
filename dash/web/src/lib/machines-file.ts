/*
 * machines-file - the plan of an upload and its result, in words. The server has decided all of it. Pure.
 */
import { bytes, count, plural } from './format'
import { left } from './holding'
import type { Holdings } from './holdings'

export interface Row {
  readonly name: string
  readonly region: string
  readonly address: string | null
  readonly cores: number
  readonly memory_bytes: number
  readonly cores_allocated: number
  readonly memory_allocated_bytes: number
  readonly status: string
  readonly labels: readonly string[]
  readonly devices?: Readonly<Record<string, number>>
  readonly clean_s?: number
  readonly teams?: readonly string[]
}

export interface RowChange {
  readonly action: string
  readonly before: Row | null
  readonly after: Row | null
  readonly in_use: boolean
}

/** Its holdings are those of the machines whose rows are deleted or moved. */
export interface Plan extends Holdings {
  readonly version: number
  readonly machines: number
  readonly added: number
  readonly changed: number
  readonly renamed: number
  readonly removed: number
  readonly replaces_damaged: boolean
  readonly erased: readonly { readonly title: string; readonly contents: string }[]
  /** The machines that have teams, and would serve everybody. */
  readonly opened: number
  readonly changes: readonly RowChange[]
  readonly warnings: readonly string[]
}

export interface WaitingRow {
  readonly row: string
  readonly waits_for: string
  readonly machine: string | null
  readonly peer: string | null
}

/** A null member was not observed. */
export interface Applied extends Plan {
  readonly peers: Readonly<Record<string, number>> | null
  readonly waiting: number | null
  readonly waiting_rows: readonly WaitingRow[] | null
}

/** The cells of the command's plan, each with its words for being empty. */
function cellsOf(row: Row): (readonly [value: string, none: string])[] {
  return [
    [row.region, ''],
    [plural(row.cores - row.cores_allocated, 'core'), ''],
    [bytes(row.memory_bytes - row.memory_allocated_bytes), ''],
    [row.status === 'available' ? '' : row.status, 'available'],
    [row.address ?? '', 'no address'],
    [row.labels.join(' '), 'no labels'],
    [Object.entries(row.devices ?? {}).map(([kind, n]) => `${n} × ${kind}`).join(', '), 'no devices'],
    [row.clean_s ? `cleaned within ${left(row.clean_s * 1000)}` : '', 'not cleaned'],
    [row.teams?.length ? `teams ${row.teams.join(', ')}` : '', 'for everybody'],
  ]
}

/** "FRA · 4 cores → 8 cores · 16 GB" */
export function changeText({ before, after }: RowChange): string {
  const row = after ?? before
  if (row === null) {
    return ''
  }
  const old = cellsOf(before ?? row)
  return cellsOf(row)
    .map(([value, none], i) => (old[i]?.[0] === value ? value : `${old[i]?.[0] || none} → ${value || none}`))
    .filter((cell) => cell !== '')
    .join(' · ')
}

export function nameText({ before, after }: RowChange): string {
  return [...new Set([before?.name, after?.name])].filter((name) => name).join(' → ')
}

export const STAYING = 'A machine whose row is deleted or moved stays until nothing keeps it, and its bookings still start. Such machines have:'

/** "3 machines added, 1 removed" */
export function countsText(plan: Plan): string {
  const counts = (['added', 'changed', 'renamed', 'removed'] as const).filter((verb) => plan[verb] > 0)
  return counts.map((verb, i) => `${i === 0 ? plural(plan[verb], 'machine') : count(plan[verb])} ${verb}`).join(', ') || `${plural(plan.machines, 'machine')} unchanged`
}

export function waitingText({ row, waits_for: cause, machine, peer }: WaitingRow): string {
  switch (cause) {
    case 'rename':
      return `${row} is still listed as ${machine}, which is in use. It answers to both names until it has no VMs.`
    case 'name':
      return `${row} has no machine, because a machine at another address or in another region is called ${machine}. Rename the row, or end that machine's VMs.`
    case 'host':
      return `${row} is ignored, because a host has that name. Rename the row, or delete it.`
    case 'address':
      return `${row} has the address of ${machine}${peer === null ? '' : ` on ${peer}`}, so the two count as one machine. Correct an address, or delete one of the rows.`
    default:
      return `${row} has no machine, because it waits for ${peer ?? 'a peer'}, which is unreachable. Start that peer, or remove it from the cluster.`
  }
}
