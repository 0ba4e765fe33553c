/*
 * status - words and shapes for what things are: one place, so that all views say it alike.
 */
import type { Host } from './api'
import type { Detail, Member, Region, Vm } from '../core/types'
import { bytes, count, plural } from './format'
import { isSilent, isTended } from '../core/words'

/** Runs; needs care; is down; has ended; is on its way; takes nothing new. */
export type Tone = 'ok' | 'warn' | 'bad' | 'idle' | 'busy' | 'shut'

export interface Look {
  readonly tone: Tone
  readonly word: string
}

/** `stale`: nothing newer is known of it. That some of its machines cannot be asked is more than that
 * it should be operational. */
export function regionLook(region: Region, stale: boolean): Look {
  if (stale) {
    return { tone: 'warn', word: isSilent(region) ? 'unreachable' : 'stale' }
  }
  switch (region.status) {
    case 'operational':
      return region.unreachable > 0
        ? { tone: 'warn', word: `${count(region.unreachable)} unreachable` }
        : { tone: 'ok', word: 'operational' }
    case 'degraded':
      return { tone: 'warn', word: 'degraded' }
    case 'maintenance':
      return { tone: 'busy', word: 'maintenance' }
    case 'offline':
      return { tone: 'bad', word: 'offline' }
    default:
      return { tone: 'idle', word: region.status === '' ? 'unknown' : region.status }
  }
}

type HostUse = Pick<Host, 'cores' | 'load'> | null | undefined

/** For each core. */
const HIGH_LOAD = 2

export function careTone(state: string): Tone {
  return state === 'down' ? 'bad' : 'busy'
}

/** The node decides the state, as for the command line (proto/model/machine.h). `host` null: no node runs on it. */
export function machineLook(machine: Detail, unreachable: boolean, host?: HostUse): Look {
  if (unreachable) {
    return { tone: 'warn', word: 'unreachable' }
  }
  if (machine.state === 'cordoned') {
    return { tone: 'shut', word: 'cordoned' }
  }
  if (isTended(machine.state)) {
    return machine.failing ? { tone: 'warn', word: 'cleaning fails' } : { tone: careTone(machine.state), word: machine.state }
  }
  if (machine.state === 'full') {
    return { tone: 'ok', word: 'full' }
  }
  if (host === null) {
    return { tone: 'idle', word: 'listed' } // nothing checks such a machine
  }
  return host && host.load > HIGH_LOAD * host.cores ? { tone: 'warn', word: 'high load' } : { tone: 'ok', word: 'up' }
}

/** Why no VM of this size would find room in the region, by its sums; null: it may. */
export function fullWord(region: Region, cores: number, memory: number): string | null {
  if (isSilent(region)) {
    return 'unreachable'
  }
  if (region.machines > 0 && region.cordoned === region.machines) {
    return 'cordoned'
  }
  return region.coresFree < cores || region.memoryFree < memory ? 'full' : null
}

/** For vmLook. An allocation has no program that could carry the reason. */
export function vmReason(vm: Vm | null): string {
  return vm?.program?.reason ?? (vm?.unobserved === true ? 'host' : '')
}

export function vmLook(state: string, reason = ''): Look {
  if (reason === 'host' && ['started', 'creating', 'stopping'].includes(state)) {
    return { tone: 'warn', word: 'unknown' }
  }
  switch (state) {
    case 'started':
      return reason === 'sleeping' ? { tone: 'idle', word: 'sleeping' } : { tone: 'ok', word: 'started' }
    case 'creating':
    case 'stopping':
    case 'destroying':
      return { tone: 'busy', word: state }
    case 'failed':
      return { tone: 'bad', word: 'failed' }
    default:
      return { tone: 'idle', word: state === '' ? 'unknown' : state }
  }
}

/** "2 cores", "0.25 cores" or "shared CPU". */
export function cpuText(vm: Vm): string {
  const { reservedCores } = vm
  if (reservedCores === null) {
    return plural(vm.cores, 'core')
  }
  return reservedCores === 0 ? 'shared CPU' : `${reservedCores} ${reservedCores === 1 ? 'core' : 'cores'}`
}

const REASONS: Readonly<Record<string, string>> = {
  disk: 'the disk is full',
  host_memory: 'was killed above its reservation when the host ran out of memory',
  child_memory: 'one of its processes was killed for lack of memory',
  volume_lease: 'waiting until the host may write to the volume',
  lease_ended: "killed because the host's lease ended",
  volume_read_only: 'a write error on the host has made a volume read-only',
  sleeping: 'the next connection wakes the program',
  processes: 'process limit reached',
  unhealthy: 'the program does not answer its health check',
  runtime: 'the host could not start the program',
  lost: "the host restarted, or the VM's keeper was killed",
  host: "the host is unreachable: the VM's state is unknown",
}

/** Why the program in a VM ended, does not start or is not well; "": there is nothing to say. */
export function whyText(vm: Vm): string {
  const { program } = vm
  if (program === null) {
    return ''
  }
  if (program.reason === 'memory') {
    return `${vm.state === 'started' ? 'was ' : ''}killed: exceeded its ${bytes(vm.memory)} of memory`
  }
  if (program.reason === 'host' && vm.state === 'failed') {
    return 'host lost: waiting for a host with capacity and the release'
  }
  if (program.reason !== '' || vm.state === 'started') {
    return REASONS[program.reason] ?? program.reason
  }
  return program.signal !== null
    ? `killed by signal ${program.signal}`
    : program.exitCode !== null
      ? `exit code ${program.exitCode}`
      : ''
}

/** After a takeover, the former leader still claims the slice with a lower epoch. */
export function leaderOf(members: readonly Member[], slice: string): Member | undefined {
  return members.flatMap((member) => member.slices.filter((one) => one.slice === slice).map(({ epoch }) => ({ member, epoch }))).sort((a, b) => b.epoch - a.epoch)[0]?.member
}

export function slicesOf(members: readonly Member[], member: Member): Member['slices'] {
  return member.slices.filter(({ slice }) => leaderOf(members, slice)?.name === member.name)
}

export function memberLook(member: Member): Look {
  switch (member.state) {
    case 'alive':
      return member.serving ? { tone: 'ok', word: 'alive' } : { tone: 'busy', word: 'alive, not serving' }
    case 'suspect':
      return { tone: 'warn', word: 'suspect' }
    case 'dead':
      return { tone: 'bad', word: 'dead' }
    default:
      return { tone: 'idle', word: member.state }
  }
}
