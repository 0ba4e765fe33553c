/*
 * holdings - the reservations and bookings of the user, or of a machine, from GET /v1/holdings.
 */
import { untrack } from 'svelte'
import type { Vm } from '../core/types'
import { absentOf, type Incomplete } from '../lib/absent'
import { ask, isObject, objects, text, texts, vmOf } from '../lib/api'
import { follow, type Followed } from './follow.svelte'
import { live } from '../lib/live.svelte'

export const BOOKINGS = 'booking,missed_booking'
const OWN = `reservation,vm,${BOOKINGS},guest,offer`

export interface Holdings {
  /** Each once. Those of a peer that does not answer are as last seen. */
  readonly vms: readonly Vm[]
  readonly absent: readonly string[]
}

async function read(query: string, before: Holdings | null): Promise<Holdings> {
  const answer = await ask('GET', `/v1/holdings?${query}`)
  const silent = texts(answer, 'unreachable')
  const listed = objects(answer, 'holdings').flatMap(({ vm }) => (isObject(vm) ? [[text(vm, 'id'), vmOf(vm)] as const] : []))
  const kept = (before?.vms ?? []).filter((vm) => silent.includes(vm.slice)).map((vm) => [vm.id, { ...vm, unobserved: true }] as const)
  return { vms: [...new Map<string, Vm>([...kept, ...listed]).values()], absent: absentOf(answer as Incomplete) }
}

/** Call while a component is made. */
export function followMachine(name: string, kinds: string): Followed<Holdings> {
  return follow(() => `machine=${encodeURIComponent(name)}&kinds=${kinds}`, read)
}

let watchers = $state(0)
let own: Followed<Holdings>
$effect.root(() => {
  own = follow(() => (watchers > 0 && live.who !== null ? `user=${encodeURIComponent(live.who.subject)}&kinds=${OWN}` : null), read)
})

/** What the user has, or may use or take. Call while a component is made; all components share one answer. */
export function followOwn(): Followed<Holdings> {
  $effect(() => {
    untrack(() => watchers++)
    return () => untrack(() => watchers--)
  })
  return own
}
