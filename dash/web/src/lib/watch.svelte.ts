/*
 * watch - keeps the list of VMs for those who may read it: always in a small cluster, so that the menu
 * tells of unwell ones, and in a large one while a view shows them. The stream tells which VMs there
 * are; how well their programs are stands in the list alone, so that is asked for again when something
 * happened.
 */
import { untrack } from 'svelte'
import { live } from './live.svelte'
import { NAMED_MAX } from './look.svelte'
import { route, type View } from './route.svelte'
import { vms } from './vms.svelte'

const CALM_MS = 2000
/** VMs that one question answers: a longer list is asked for only when the stream had a gap. */
const PAGE = 500

const SHOWN: readonly View[] = ['overview', 'vms', 'vm', 'machine']
const WITH_TERMS: readonly View[] = ['overview', 'vms', 'machine', 'machines']

/** Call while the shell is made. */
export function watchVms(): void {
  const wanted = $derived(
    live.link !== 'connecting' && live.has('read') && (live.machines <= NAMED_MAX || SHOWN.includes(route.view) || (route.view === 'machines' && route.get('region') !== '')),
  )
  const happened = $derived(live.changes.find((change) => change.vm !== '')?.timeMs ?? 0)
  $effect(() => {
    if (live.link !== 'connecting') {
      vms.watch(wanted)
    }
  })
  $effect(() => {
    vms.subject = live.who?.subject ?? ''
    vms.showTerms(WITH_TERMS.includes(route.view) && (route.view !== 'overview' || live.machines <= NAMED_MAX))
  })
  // slices that did not answer may do so now
  const unheard = $derived(live.regions.reduce((sum, region) => sum + region.unreachable, 0))
  $effect(() => {
    void unheard
    if (untrack(() => wanted && vms.unreachable.length > 0)) {
      vms.refresh(CALM_MS)
    }
  })
  let absent = untrack(() => live.absent)
  $effect(() => {
    if (live.absent !== absent && untrack(() => wanted)) {
      vms.refresh(CALM_MS)
    }
    absent = live.absent
  })
  let heard = untrack(() => happened)
  $effect(() => {
    const news = happened !== heard
    heard = happened
    if (news && wanted && untrack(() => vms.loaded && vms.all.length < PAGE)) {
      vms.refresh(CALM_MS)
    }
  })
}
