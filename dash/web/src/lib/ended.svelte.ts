/*
 * ended - the user's reservations that have just ended. The list of VMs shows that one has gone, and the history then
 * says why. The history also has those that ended before the page was opened.
 */
import { untrack } from 'svelte'
import type { Change, Vm } from '../core/types'
import { history } from './history_api'
import { live } from './live.svelte'
import { poll } from './poll'
import { onSignOut } from './signout'
import { vms } from './vms.svelte'

export type End = Pick<Change, 'vm' | 'name' | 'machine' | 'timeMs' | 'by' | 'endCause' | 'endReason'>

const KEPT_MS = 3_600_000
const SHOWN = 5
/** The history may learn of an end a moment after the page. */
const CATCH_UP_MS = 20_000
const SOON_MS = 1000
const CALM_MS = 60_000

let known = $state.raw<ReadonlyMap<string, End>>(new Map())
let dismissed = $state.raw<readonly string[]>([])
onSignOut(() => {
  known = new Map()
  dismissed = []
})

function add(ends: readonly End[]): void {
  known = new Map([...known, ...ends.map((end) => [end.vm, end] as const)].filter(([, end]) => end.timeMs > Date.now() - KEPT_MS))
}

export function dismiss(end: End): void {
  dismissed = [...dismissed, end.vm]
}

/** Call while a component is made. `own` gives the user's living reservations. */
export function watchEnded(own: () => readonly Vm[]): { readonly all: readonly End[] } {
  let before: readonly Vm[] = []
  let losses = $state(0)
  $effect.pre(() => {
    const now = own()
    untrack(() => {
      const living = new Set(now.map((vm) => vm.id))
      const gone = vms.loaded ? before.filter((vm) => !living.has(vm.id)) : []
      before = now
      if (gone.length > 0) {
        add(gone.map(({ id, name, machine }) => known.get(id) ?? { vm: id, name, machine, timeMs: Date.now(), by: '' }))
        losses++
      }
    })
  })
  const owner = $derived(live.link === 'live' && live.has('watch') ? (live.who?.subject ?? '') : '')
  $effect(() => {
    void losses
    const asked = owner
    const read = async (): Promise<number> => {
      const since = new Date(Date.now() - KEPT_MS).toISOString()
      const page = await history({ owner: asked, type: 'vm_destroyed', since }).catch(() => null)
      if (page !== null && asked === live.who?.subject) {
        add(page.changes.filter((end) => end.reservation !== undefined || known.has(end.vm)))
      }
      return [...known.values()].some((end) => end.endCause === undefined && end.timeMs > Date.now() - CATCH_UP_MS) ? SOON_MS : CALM_MS
    }
    return asked === '' ? undefined : untrack(() => poll(read))
  })
  const all = $derived([...known.values()].filter((end) => !own().some((vm) => vm.id === end.vm)).sort((a, b) => b.timeMs - a.timeMs).slice(0, SHOWN).filter((end) => !dismissed.includes(end.vm)))
  return {
    get all() {
      return all
    },
  }
}
