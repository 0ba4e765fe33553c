/*
 * machines - the rows of GET /v1/machines, which have what the live picture lacks: labels, devices and cordons' reasons.
 */
import { ask, devicesText, isObject, number, text, texts, type Json } from './api'

export interface MachineRow {
  readonly index: number
  readonly name: string
  readonly region: string
  readonly slice: string
  /** "free", "full", "cordoned" or "unreachable". */
  readonly state: string
  readonly inUse: boolean
  readonly isHost: boolean
  readonly labels: readonly string[]
  readonly devices: string
  readonly cordonedBy: string
  readonly cordonReason: string
}

const PAGE = 1000

/** A text with "=" is a list of conditions, as for --where. Any other text is a part of a name or a label. */
export function searchQuery(search: string): Record<string, string> {
  const trimmed = search.trim()
  return trimmed === '' ? {} : trimmed.includes('=') ? { where: trimmed } : { search: trimmed }
}

function rowOf(from: Json): MachineRow {
  return {
    index: number(from, 'index'),
    name: text(from, 'name'),
    region: text(from, 'region'),
    slice: text(from, 'slice'),
    state: text(from, 'state'),
    inUse: number(from, 'memory_free') < number(from, 'memory'),
    isHost: isObject(from['host']),
    labels: texts(from, 'labels'),
    devices: devicesText(from),
    cordonedBy: text(from, 'cordoned_by'),
    cordonReason: text(from, 'cordon_reason'),
  }
}

/** The first `max` machines that match, and whether there may be more. */
export async function listMachines(query: Record<string, string>, max: number): Promise<{ rows: MachineRow[]; more: boolean }> {
  const rows: MachineRow[] = []
  const parameters = new URLSearchParams({ ...query, reservations: 'false' })
  for (;;) {
    parameters.set('limit', String(Math.min(PAGE, max - rows.length)))
    const answer = await ask('GET', `/v1/machines?${parameters}`)
    rows.push(...(Array.isArray(answer['machines']) ? answer['machines'].filter(isObject).map(rowOf) : []))
    const next = text(answer, 'next')
    if (next === '' || rows.length >= max) {
      return { rows, more: next !== '' }
    }
    parameters.set('after', next)
  }
}

export function searchMachines(search: string, region: string, max: number): ReturnType<typeof listMachines> {
  return listMachines({ ...searchQuery(search), ...(region === '' ? {} : { region }) }, max)
}
