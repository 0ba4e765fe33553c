/*
 * words - a machine's cell and numbers in words, for tooltips, tables and screen readers. Pure.
 */
import { CELL_CORDONED, CELL_LEVEL } from './types'
import type { Detail, Fleet, Region } from './types'

/** A cell's level as text: it is a step of about 3 %, exact only at both ends. */
export function takenText(cell: number): string {
  const level = cell & CELL_LEVEL
  if (level === 0) {
    return 'unused'
  }
  return level === CELL_LEVEL ? 'no free core, memory or device' : `about ${takenPercent(cell)} % allocated`
}

/** 0 and 100 at the ends; else the middle of the level's step: level = 1 + floor(29 × part). */
export function takenPercent(cell: number): number {
  const level = cell & CELL_LEVEL
  return level === 0 ? 0 : level === CELL_LEVEL ? 100 : Math.min(99, Math.round(((level - 0.5) / 29) * 100))
}

/** " · 43 %" of its cores or of its memory are taken, or " · 0 %, devices 100 %"; "": it has no cores. A few GPU
 * servers among many boards would not show in one figure. */
export function regionTakenText(region: Region | undefined): string {
  if (region === undefined || region.coresTotal === 0) {
    return ''
  }
  const percent = (free: number, total: number): number => Math.round((100 * (total - free)) / (total || 1))
  const devices = region.devices > 0 ? `, devices ${percent(region.devicesFree, region.devices)} %` : ''
  return ` · ${Math.max(percent(region.coresFree, region.coresTotal), percent(region.memoryFree, region.memoryTotal))} %${devices}`
}

export function isCordoned(cell: number): boolean {
  return (cell & CELL_CORDONED) !== 0
}

/** A machine in this state has no holder, but takes none until it is clean and works. */
export function isTended(state: string): boolean {
  return state === 'cleaning' || state === 'down'
}

/** The machine's owner cannot be asked: what is shown of it was true when it was last heard. */
export function isUnreachable(fleet: Pick<Fleet, 'unreachable'>, index: number): boolean {
  return (((fleet.unreachable[index >> 3] ?? 0) >> (index & 7)) & 1) !== 0
}

/** It has machines, and none of their owners can be asked. */
export function isSilent(region: Region | undefined): boolean {
  return region !== undefined && region.machines > 0 && region.unreachable >= region.machines
}

/** ", 2 cordoned, 33 unreachable" behind a number of machines; "": all of them take VMs. */
export function exceptText(region: Pick<Region, 'cordoned' | 'unreachable'>): string {
  const one = (n: number, word: string): string => (n > 0 ? `, ${n.toLocaleString('en')} ${word}` : '')
  return one(region.cordoned, 'cordoned') + one(region.unreachable, 'unreachable')
}

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'] as const

/** Decimal units, three digits at most: 6 GB, 1.5 TB. */
export function bytesText(bytes: number): string {
  let value = bytes
  let unit = 0
  while (value >= 1000 && unit < UNITS.length - 1) {
    value /= 1000
    unit++
  }
  // Cut, not rounded: what is free is never said to be more than it is.
  const digits = value < 10 ? 2 : value < 100 ? 1 : 0
  const scale = 10 ** digits
  return `${Math.floor(value * scale + 1e-6) / scale} ${UNITS[unit]}`
}

export function detailText(detail: Detail): string {
  const cordoned = detail.cordoned ? ', cordoned' : detail.failing ? ', cleaning fails' : isTended(detail.state) ? `, ${detail.state}` : ''
  const devices = detail.devices > 0 ? `, ${detail.devicesFree} of ${detail.devices} devices free` : ''
  return (
    `${detail.coresFree} of ${detail.cores} ${detail.cores === 1 ? 'core' : 'cores'} free, ` +
    `${bytesText(detail.memoryFree)} of ${bytesText(detail.memory)} memory free${devices}${cordoned}`
  )
}
