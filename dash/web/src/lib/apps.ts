/*
 * apps - what was deployed, out of the VMs: those of one name that carry a release are the copies of an app. Pure.
 */
import type { Vm } from '../core/types'
import { vmLook, type Look } from './status'
import { vmTrouble } from './trouble'

export interface App {
  readonly name: string
  readonly subject: string
  /** The latest. */
  readonly release: number
  /** Of all releases; those of the latest first. */
  readonly copies: readonly Vm[]
  readonly look: Look
  /** Why it is unwell; "": it is not. */
  readonly why: string
  /** http: or https:, or "": it answers no requests. */
  readonly url: string
  readonly changedMs: number
}

function appOf(copies: readonly Vm[]): App | null {
  const sorted = [...copies].sort((a, b) => b.release - a.release || a.createdMs - b.createdMs)
  const [first] = sorted
  if (first === undefined) {
    return null
  }
  const latest = sorted.filter((vm) => vm.release === first.release)
  const well = latest.filter((vm) => vm.state === 'started' && vmTrouble(vm) === null)
  const unwell = latest.map(vmTrouble).find((one) => one !== null)
  const look: Look =
    sorted.length > latest.length
      ? { tone: 'busy', word: 'updating' }
      : well.length === latest.length
        ? { tone: 'ok', word: 'running' }
        : unwell === undefined
          ? { tone: 'busy', word: vmLook(latest.find((vm) => vm.state !== 'started')?.state ?? '').word }
          : well.length > 0
            ? { tone: 'warn', word: `${well.length} of ${latest.length} healthy` }
            : { tone: unwell.tone, word: unwell.word }
  return {
    name: first.name,
    subject: first.subject,
    release: first.release,
    copies: sorted,
    look,
    why: unwell?.why ?? '',
    url: well.find((vm) => vm.program?.url)?.program?.url ?? '',
    changedMs: Math.max(...latest.map((vm) => vm.createdMs)),
  }
}

/** The unwell first, then those that changed last. */
export function appsOf(vms: readonly Vm[]): App[] {
  const byName = new Map<string, Vm[]>()
  for (const vm of vms) {
    if (vm.release > 0) {
      byName.set(vm.name, [...(byName.get(vm.name) ?? []), vm])
    }
  }
  const order = { bad: 0, warn: 1, busy: 2, ok: 2, idle: 2, shut: 2 }
  return [...byName.values()]
    .flatMap((copies) => appOf(copies) ?? [])
    .sort((a, b) => order[a.look.tone] - order[b.look.tone] || b.changedMs - a.changedMs || (a.name < b.name ? -1 : 1))
}
