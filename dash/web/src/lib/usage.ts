/*
 * usage - the periods and the measures of the Usage page. The server computes every sum. Pure.
 */
import type { Incomplete } from './absent'

/** Of GET /v1/usage. */
export interface UsageRow {
  readonly name: string | null
  readonly reservations: number
  readonly running: number
  readonly machine_hours: number
  readonly core_hours: number
  readonly device_hours: Readonly<Record<string, number>>
  readonly waiting_hours: number
  /** Only of machines and their labels. */
  readonly utilization: { readonly fraction: number; readonly down_hours: number; readonly cordoned_hours: number } | null
}
export interface Usage extends Incomplete {
  readonly since: string
  readonly until: string
  readonly by: string
  readonly rows: readonly UsageRow[]
  /** The machines, or their labels, without a reservation. */
  readonly unused: readonly UsageRow[]
  readonly omitted_rows: number
  readonly total: UsageRow
  readonly uncovered_until: string | null
}

export const PERIODS: Readonly<Record<string, string>> = {
  '24h': 'Last 24 hours',
  '7d': 'Last 7 days',
  '30d': 'Last 30 days',
  '90d': 'Last 90 days',
  month: 'This month',
  'last-month': 'Last month',
}
export const GROUPS: Readonly<Record<string, string>> = { user: 'User', machine: 'Machine', label: 'Label', 'machine-label': 'Machine label' }

/** A month begins at the browser's midnight. */
export function periodQuery(period: string, now: Date): Record<string, string> {
  const first = (monthsAgo: number): string => new Date(now.getFullYear(), now.getMonth() - monthsAgo).toISOString()
  return period === 'month' ? { since: first(0) } : period === 'last-month' ? { since: first(1), until: first(0) } : { since: period }
}

/** The same as options of `flyrpc usage`, which reads a date in its user's zone. */
export function periodOptions(period: string, now: Date): string {
  const local = (time: Date): string => `${time.getFullYear()}-${String(time.getMonth() + 1).padStart(2, '0')}-01`
  return Object.entries(periodQuery(period, now)).map(([name, value]) => `--${name} ${value === period ? value : local(new Date(value))}`).join(' ')
}

export interface Measure {
  readonly key: string
  readonly title: string
  readonly of: (row: UsageRow) => number
  /** It is a part of 1, and not a number of hours. */
  readonly isFraction?: true
}

export function measuresOf(total: UsageRow): Measure[] {
  const ofKind = (kind: string): Measure => ({
    key: `device-${kind}`,
    title: `${kind} hours`,
    of: (row) => (Object.hasOwn(row.device_hours, kind) ? (row.device_hours[kind] ?? 0) : 0),
  })
  const ofMachines = (...measures: Measure[]): Measure[] => (total.utilization === null ? [] : measures)
  return [
    ...ofMachines({ key: 'utilization', title: 'Utilization', of: (row) => row.utilization?.fraction ?? 0, isFraction: true }),
    { key: 'machines', title: 'Machine hours', of: (row) => row.machine_hours },
    ...Object.keys(total.device_hours).map(ofKind),
    { key: 'cores', title: 'Core hours', of: (row) => row.core_hours },
    { key: 'waiting', title: 'Waiting hours', of: (row) => row.waiting_hours },
    ...ofMachines(
      { key: 'down', title: 'Hours down', of: (row) => row.utilization?.down_hours ?? 0 },
      { key: 'cordoned', title: 'Hours cordoned', of: (row) => row.utilization?.cordoned_hours ?? 0 },
    ),
  ]
}

/** A short use must not read as none. */
export function hours(value: number): string {
  const digits = value === 0 || value >= 100 ? 0 : value >= 1 ? 1 : 2
  return value > 0 && value < 0.005 ? '<0.01' : value.toLocaleString('en-US', { minimumFractionDigits: digits, maximumFractionDigits: digits })
}

export function percent(fraction: number): string {
  return `${fraction > 0 && fraction < 0.005 ? '<1' : Math.round(100 * fraction)} %`
}

export function figureOf({ of, isFraction }: Measure, row: UsageRow): string {
  return (isFraction === true ? percent : hours)(of(row))
}
