/*
 * routine - the changes that are not worth telling. Pure.
 */
import type { Change } from '../core/types'

/** Replicas start and stop with every release, which their app's own events explain. */
export function isRoutine(change: Change, isApp: (name: string) => boolean): boolean {
  return change.vm !== '' && isApp(change.name) && (change.state !== 'failed' || change.type === 'vm_destroyed')
}

/** Peers cordon a machine for a moment while they settle who has it. The live stream has that, unlike the history. */
export function isInternal(change: Change): boolean {
  return change.type.endsWith('cordoned') && change.by === ''
}
