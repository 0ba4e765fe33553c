/*
 * metrics - the history of an app's metrics, and the arithmetic of its charts. Pure.
 */
export type Values = readonly (number | null)[]

export interface Mark {
  readonly time_ms: number
  readonly kind: 'deploy' | 'failed' | 'restart'
  readonly release: number | null
  readonly count: number
  readonly text: string
}

export type Series = 'cpu' | 'memory' | 'disk' | 'requests' | 'errors' | 'latency' | 'latency_max' | 'connections'

/** A value is null where nothing was observed. */
export type AppMetrics = Readonly<Record<Series, Values>> & {
  readonly name: string
  readonly owner: string
  readonly totals: { readonly requests: number; readonly errors: number; readonly connections: number }
  readonly marks?: readonly Mark[]
}

export interface Metrics {
  readonly from_ms: number
  readonly step_s: number
  readonly points: number
  readonly unreachable: readonly string[]
  readonly apps: readonly AppMetrics[]
}

/** The index of the newest of the highest values. -1: there is no value. */
export function peak(values: Values): number {
  return values.reduce<number>((best, value, i) => (value !== null && value >= (values[best] ?? 0) ? i : best), -1)
}

/** The top of an axis that starts at 0: the next of 1, 2 and 5 times a power of ten. */
export function ceiling(values: Values, least: number): number {
  const most = Math.max(least, values[peak(values)] ?? 0)
  const power = 10 ** Math.floor(Math.log10(most))
  return power * ([1, 2, 5].find((factor) => factor * power >= most * (1 - 1e-9)) ?? 10)
}

/** An SVG path with one unit of x for each value and y from 100 to 0. A gap breaks the line, and a lone value is a dot. */
export function pathOf(values: Values, top: number): string {
  return values
    .map((value, i) => {
      const point = `${i + 0.5} ${(100 * (1 - Math.min(1, (value ?? 0) / top))).toFixed(1)}`
      return value === null ? '' : (values[i - 1] ?? null) === null ? `M${point}h0` : `L${point}`
    })
    .join('')
}

/** Two or three significant digits, and never an exponent. */
export function short(value: number): string {
  if (value > 0 && value < 0.01) {
    return '<0.01'
  }
  return value >= 100 ? Math.round(value).toLocaleString('en') : String(Number(value.toFixed(value < 1 ? 2 : 1)))
}

export interface Traffic {
  readonly values: Values
  /** "1,204 requests" */
  readonly amount: number
  readonly unit: 'request' | 'connection'
  readonly errors: number
}

/** Ports carry plain TCP, so an app without HTTP requests shows its connections. null: nothing was observed. */
export function trafficOf(app: AppMetrics): Traffic | null {
  const { requests, errors, connections } = app.totals
  const tcp = requests === 0 && connections > 0
  const values = tcp ? app.connections : app.requests
  if (peak(values) < 0) {
    return null
  }
  return { values, amount: tcp ? connections : requests, unit: tcp ? 'connection' : 'request', errors }
}

/**
 * The API sends 0 in two cases in which nothing was measured. The edges read no HTTP on ports, so a step without requests
 * by name says nothing about errors if ports were in use. A step without memory or disk has no sample from a replica.
 */
export function measured(app: AppMetrics): AppMetrics {
  const onlyPorts = app.totals.requests === 0 && app.totals.connections > 0
  const unless = (values: Values, unknown: (i: number) => boolean): Values => values.map((value, i) => (unknown(i) ? null : value))
  return {
    ...app,
    errors: unless(app.errors, (i) => onlyPorts || (app.requests[i] === 0 && app.connections[i] !== 0)),
    cpu: unless(app.cpu, (i) => app.memory[i] === 0),
    memory: unless(app.memory, (i) => app.memory[i] === 0),
    disk: unless(app.disk, (i) => app.disk[i] === 0),
  }
}
