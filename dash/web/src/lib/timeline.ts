/*
 * timeline - the holders of each machine, when it becomes free, and the scale of the time axis. Pure.
 */
import type { Vm } from '../core/types'
import type { Booking } from './bookings'
import { byEnd, endOf, isAllocation } from './holding'
import type { DeviceShare, MachineRow } from './machines'

const HOUR_MS = 3_600_000

export interface Lane {
  readonly machine: MachineRow
  /** The earliest end first. */
  readonly holders: readonly Vm[]
  /** The earliest first. */
  readonly bookings?: readonly Booking[]
  /** It may have allocations that the page does not know. */
  readonly unsure: boolean
}

/** A release reaches the page before the machine's row does, and frees the machine at once unless a cleaning follows. */
export function isEmpty({ machine, holders, unsure }: Lane): boolean {
  return holders.length === 0 && !unsure && machine.care === null && (machine.cleans ? machine.state === 'free' && !machine.inUse : ['free', 'full'].includes(machine.state))
}

/** The devices that somebody could reserve now, beside the holders. */
export function freeDevices({ machine, holders, unsure }: Lane): DeviceShare[] {
  const isOpen = !unsure && !machine.isHost && machine.hasMemory && ['free', 'full'].includes(machine.state) && !holders.some((vm) => vm.terms?.whole)
  return isOpen ? machine.devices.filter((share) => share.free > 0) : []
}

/** The allocations of each machine, the earliest end first. */
export function holdersByMachine(vms: readonly Vm[]): Map<string, Vm[]> {
  const found = new Map<string, Vm[]>()
  for (const vm of vms.filter(isAllocation).sort(byEnd)) {
    const there = found.get(vm.machine)
    if (there === undefined) {
      found.set(vm.machine, [vm])
    } else {
      there.push(vm)
    }
  }
  return found
}

/** When the last of these allocations ends. Null: the end of one is not known. */
export function freeAt(holders: readonly Vm[]): number | null {
  return holders.reduce<number | null>((latest, vm) => {
    const end = endOf(vm)
    return latest === null || end === null ? null : Math.max(latest, end)
  }, 0)
}

export const SPANS: readonly { readonly ms: number; readonly stepMs: number; readonly title: string }[] = [
  { ms: 4 * HOUR_MS, stepMs: HOUR_MS, title: '4 hours' },
  { ms: 12 * HOUR_MS, stepMs: 3 * HOUR_MS, title: '12 hours' },
  { ms: 48 * HOUR_MS, stepMs: 12 * HOUR_MS, title: '2 days' },
  { ms: 7 * 24 * HOUR_MS, stepMs: 48 * HOUR_MS, title: '7 days' },
  { ms: 30 * 24 * HOUR_MS, stepMs: 168 * HOUR_MS, title: '30 days' },
]

/** Only a user chooses a longer span. */
const FITTING_MAX = 3

/** The shortest span that shows three quarters of the ends, so that one long reservation does not squeeze the others. */
export function spanFor(ends: readonly number[], now: number): number {
  const sorted = ends.filter(Number.isFinite).sort((a, b) => a - b)
  const needed = (sorted[Math.ceil(sorted.length * 0.75) - 1] ?? now) - now
  const index = SPANS.findIndex((span) => span.ms >= needed)
  return index < 0 || index > FITTING_MAX ? FITTING_MAX : index
}

/** The round times of this browser's zone within the span. */
export function ticks(now: number, spanMs: number, stepMs: number): number[] {
  const found: number[] = []
  const at = new Date(now)
  for (at.setHours(0, 0, 0, 0); at.getTime() < now + spanMs; at.setHours(at.getHours() + stepMs / HOUR_MS)) {
    if (at.getTime() > now) {
      found.push(at.getTime())
    }
  }
  return found
}
