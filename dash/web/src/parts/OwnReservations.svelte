<!-- OwnReservations - what the user has: reservations, bookings, requests that wait in line, and what has ended. -->
<script lang="ts">
  import { emptyText } from '../lib/absent'
  import { groupsOf, type Group } from '../lib/bookings'
  import { lossText, type Detached } from '../lib/detached'
  import { dismiss, watchEnded, type End } from '../lib/ended.svelte'
  import { causeText } from '../lib/ends'
  import { stamp } from '../lib/format'
  import { byEnd, clock, isAllocation } from '../lib/holding'
  import { followOwn } from '../plan/holdings.svelte'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import BookingRow from '../plan/BookingRow.svelte'
  import Fold from '../plan/Fold.svelte'
  import { watchLine } from '../plan/line.svelte'
  import ReservationRow from '../plan/ReservationRow.svelte'
  import { startText } from '../plan/words'
  import Absent from './Absent.svelte'
  import Act from './Act.svelte'
  import Shape from './Shape.svelte'

  /** Said while there are none. Empty: the section then is left out, and it omits plain allocations. */
  let { none = '' }: { none?: string } = $props()

  const RESERVATIONS_SHOWN = 5
  const SHOWN = 3
  const WAITERS_MS = 4000

  const holdings = followOwn()
  const reader = $derived(live.who?.subject ?? '')
  const vms = $derived(holdings.value?.vms.filter((vm) => vm.state === 'booked' || (isAllocation(vm) && (none !== '' || vm.terms?.reserved))) ?? null)
  const absent = $derived(holdings.value?.absent ?? [])
  const reservations = $derived((vms ?? []).filter(isAllocation).sort(byEnd))
  const awaited = watchLine(WAITERS_MS, () => reservations.flatMap((vm) => (vm.subject === reader && vm.terms?.reserved ? [vm.machine] : [])))
  const groups = $derived(groupsOf(vms ?? []))
  const ended = watchEnded(() => vms?.filter((vm) => vm.subject === reader) ?? null)
  const requests = $derived(reserving.requests.filter((one) => one.state === 'waiting' || (lossText(one, reader) !== '' && !reserving.dismissed.includes(one.key))))
  const isEmpty = $derived(reservations.length + groups.length + requests.length + ended.all.length === 0)
  /** By key, why a request could not leave the line. */
  const errors = $state<Record<string, string>>({})

  const hasOwnName = (group: Group): boolean => groups.every((other) => other === group || other.first.name !== group.first.name || other.first.subject !== reader)

  function standingText({ state, position, atQuota }: Detached): string {
    if (state !== 'waiting') {
      return 'No longer waiting'
    }
    if (live.link !== 'live') {
      return 'Your place is unknown without a connection'
    }
    if (position === 0) {
      return reserving.isUnsure ? 'Your place is unknown, because an edge does not answer' : 'Waiting for the line, which does not answer'
    }
    return atQuota ? 'Waiting until your other reservations leave room in your quota' : `Number ${position} in line`
  }

  function endText(end: End): string {
    const cause = causeText(end, reader)
    const before = end.turnMs > 0 ? `Your turn came at ${clock(end.turnMs, live.now)}. ` : end.startsMs > 0 ? `It was booked for ${clock(end.startsMs, 0)}. ` : ''
    return `${before}Ended at ${clock(end.timeMs, live.now)}${cause && `, because ${cause}`}`
  }

  async function leave(request: Detached): Promise<void> {
    errors[request.key] = await reserving.leave(request).then(() => '', refusalText)
  }

  // The button that has made the newest row may be far below this list.
  let list: HTMLElement | undefined = $state()
  $effect(() => {
    void [reservations, groups, requests]
    const row = reserving.newest === reserving.shown ? null : list?.querySelector<HTMLElement>(`[data-vm~="${reserving.newest}"], [data-request="${reserving.newest}"]`)
    if (row) {
      reserving.shown = reserving.newest
      row.focus({ preventScroll: true })
      row.scrollIntoView({ block: 'center' })
    }
  })
</script>

{#if !isEmpty || none !== ''}
  <section class="sect" aria-labelledby="own-title" data-own>
    <div class="bar"><h2 id="own-title">Your reservations</h2><a href="/keys">Your SSH keys</a></div>
    <Absent nodes={absent} what="reservations and bookings" />
    {#if holdings.error !== '' && live.link === 'live'}<p class="note warn" role="status">This list may be out of date: {holdings.error}</p>{/if}
    <ul class="items" bind:this={list}>
      <Fold items={reservations} what="reservations" shown={RESERVATIONS_SHOWN} id={(vm) => vm.id} stays={(vm) => vm.id === reserving.newest || vm.terms?.offeredTo === reader}>
        {#snippet row(vm)}<ReservationRow {vm} waiters={awaited.line.waiters} />{/snippet}
      </Fold>
      {#each requests as request (request.key + request.state)}
        {const waits = $derived(request.state === 'waiting')}
        <li class="marked" tabindex="-1" data-request={request.key}>
          <Shape tone={waits ? 'busy' : 'warn'} />
          <div class="what" role="status">
            <span><strong>{standingText(request)}.</strong> {waits && request.position > 0 && live.link === 'live' ? startText(request, live.now) : ''}</span>
            <span class="muted small">For {request.wants}. {waits ? `The cluster waits for you until ${clock(request.untilMs, live.now)}, even if you close this page.` : lossText(request, reader)}</span>
            {#if waits && errors[request.key]}<span class="small">{errors[request.key]}</span>{/if}
          </div>
          <div class="acts"><Act class="slim" denied="" onpress={() => (waits ? leave(request) : reserving.dismiss(request.key))}>{waits ? 'Leave the line' : 'Dismiss'}</Act></div>
        </li>
      {/each}
      <Fold items={groups} what="bookings" shown={SHOWN} id={(group) => group.key} stays={(group) => group.vms.some(({ id }) => id === reserving.newest)}>
        {#snippet row(group)}<BookingRow {group} hasOwnName={hasOwnName(group)} />{/snippet}
      </Fold>
      <Fold items={ended.all} what="that have ended" shown={SHOWN} id={(end) => end.vm}>
        {#snippet row(end)}
          <li class="marked" data-ended={end.vm}>
            <Shape tone="idle" />
            <div class="what" role="status">
              <span><a class="name" href="/vm/{end.vm}">{end.name}</a> on <a href="/machine/{end.machine}">{end.machine}</a></span>
              <span class="muted small numbers" title={stamp(end.timeMs)}>{endText(end)}</span>
            </div>
            <div class="acts"><button class="button slim" aria-label="Dismiss {end.name}" onclick={() => dismiss(end)}>Dismiss</button></div>
          </li>
        {/snippet}
      </Fold>
      {#if isEmpty}<li class="muted">{vms === null ? (holdings.error === '' ? 'Loading…' : 'They are not known.') : emptyText([...absent, ...reserving.absent], none)}</li>{/if}
    </ul>
  </section>
{/if}
