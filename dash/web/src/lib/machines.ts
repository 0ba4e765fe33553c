/*
 * machines - the rows of GET /v1/machines, which have what the live picture lacks: labels, devices and cordons' reasons.
 */
import type { Care } from '../core/types'
import { ask, careOf, isObject, number, objects, text, texts, type Json } from './api'

export interface DeviceShare {
  readonly kind: string
  readonly free: number
  readonly total: number
}

export interface MachineRow {
  readonly index: number
  readonly name: string
  readonly region: string
  readonly slice: string
  /** "free", "full", "cleaning", "down", "cordoned" or "unreachable". */
  readonly state: string
  readonly isHost: boolean
  readonly labels: readonly string[]
  /** It serves only their members. */
  readonly teams: readonly string[]
  readonly address: string
  readonly devices: readonly DeviceShare[]
  readonly care: Care | null
  readonly cordonedBy: string
  readonly cordonReason: string
}

const PAGE = 1000

export interface Found {
  readonly rows: MachineRow[]
  /** There may be more. */
  readonly more: boolean
  /** The search as a launch's conditions. Empty: it has other words too. */
  readonly where: string
}

function sharesOf(machine: Json): DeviceShare[] {
  const kinds = Object.entries(isObject(machine['devices']) ? machine['devices'] : {})
  return kinds.flatMap(([kind, share]) => (isObject(share) ? { kind, free: number(share, 'free'), total: number(share, 'total') } : []))
}

export function rowOf(from: Json): MachineRow {
  return {
    index: number(from, 'index'),
    name: text(from, 'name'),
    region: text(from, 'region'),
    slice: text(from, 'slice'),
    state: text(from, 'state'),
    isHost: from['is_host'] === true,
    labels: texts(from, 'labels'),
    teams: texts(from, 'teams'),
    address: text(from, 'address'),
    devices: sharesOf(from),
    care: careOf(from),
    cordonedBy: text(from, 'cordoned_by'),
    cordonReason: text(from, 'cordon_reason'),
  }
}

/** The first `max` machines that match. */
export async function listMachines(query: Record<string, string>, max: number): Promise<Found> {
  const rows: MachineRow[] = []
  const parameters = new URLSearchParams({ ...query, reservations: 'false' })
  for (;;) {
    parameters.set('limit', String(Math.min(PAGE, max - rows.length)))
    const answer = await ask('GET', `/v1/machines?${parameters}`)
    rows.push(...objects(answer, 'machines').map(rowOf))
    const next = text(answer, 'next')
    if (next === '' || rows.length >= max) {
      return { rows, more: next !== '', where: text(answer, 'search_where') }
    }
    parameters.set('after', next)
  }
}

/** The server has the rule for `search`. */
export function searchMachines(search: string, region: string, max: number): Promise<Found> {
  return listMachines({ ...(search === '' ? {} : { search }), ...(region === '' ? {} : { region }) }, max)
}
