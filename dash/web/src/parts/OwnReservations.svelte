<!-- OwnReservations - the user's own reservations with their addresses, bookings, requests that wait in line, and what has just ended. -->
<script lang="ts">
  import type { Booking } from '../lib/bookings'
  import { lossText, type Detached } from '../lib/detached'
  import { dismiss, watchEnded } from '../lib/ended.svelte'
  import { causeText } from '../lib/ends'
  import { bytes, count, stamp } from '../lib/format'
  import { byEnd, clock, endOf, isAllocation, left, shareText, untilText } from '../lib/holding'
  import { MEMORY_MIN } from '../lib/line'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import { cpuText } from '../lib/status'
  import { vms } from '../lib/vms.svelte'
  import Command from './Command.svelte'
  import HolderActs from './HolderActs.svelte'
  import OwnBooking from './OwnBooking.svelte'
  import Shape from './Shape.svelte'

  interface Props {
    /** Said while there are none. Empty: the section is then left out. */
    none?: string
    /** Of all users. */
    bookings?: readonly Booking[]
  }
  let { none = '', bookings = [] }: Props = $props()

  const SHOWN = 10
  const own = $derived(vms.all.filter((vm) => isAllocation(vm) && vm.subject === live.who?.subject && (none !== '' || vm.terms?.reserved)).sort(byEnd))
  /** The newest one is among them, so that the user sees the result of a request. */
  const shown = $derived.by(() => {
    const newest = Math.max(...own.map((vm) => vm.createdMs))
    return own.filter((vm, i) => i < SHOWN || vm.createdMs === newest).slice(0, SHOWN + 1)
  })
  const ended = watchEnded(() => own)
  const reader = $derived(live.who?.subject ?? '')
  const booked = $derived(bookings.filter((one) => one.subject === reader && !own.some((vm) => vm.id === one.id)))
  const requests = $derived(reserving.requests.filter((one) => one.state === 'waiting' || (lossText(one, reader) !== '' && !reserving.dismissed.includes(one.key))))
  const isEmpty = $derived(own.length + booked.length + requests.length + ended.all.length === 0)
  /** By key, why a request could not leave the line. */
  const errors = $state<Record<string, string>>({})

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

  async function leave(request: Detached): Promise<void> {
    errors[request.key] = await reserving.leave(request).then(() => '', refusalText)
  }
</script>

{#if !isEmpty || none !== ''}
  <section class="sect" aria-labelledby="own-title" data-own>
    <div class="bar"><h2 id="own-title">Your reservations</h2></div>
    <ul class="items">
      {#each shown as vm (vm.id)}
        {@const end = endOf(vm) ?? Infinity}
        <li tabindex="-1" data-vm={vm.id}>
          <div class="what">
            <span><a class="name" href="/vm/{vm.id}">{vm.name}</a> on <a href="/machine/{vm.machine}">{vm.machine}</a></span>
            <span class="muted small numbers" title={end === Infinity ? undefined : stamp(end)}>
              {[vm.terms?.whole || (vm.terms?.devices && vm.reservedCores === 0 && vm.memory <= MEMORY_MIN) ? '' : `${cpuText(vm)}, ${bytes(vm.memory)}`, shareText(vm.terms), untilText(vm, live.now), end === Infinity ? '' : `${left(end - live.now)} left`].filter((one) => one).join(' · ')}
            </span>
            {#if reserving.notes[vm.id]}<span class="small" data-note>{reserving.notes[vm.id]} That condition has excluded no machine.</span>{/if}
            {#if vm.unobserved}<span class="small" data-unobserved>Its peer does not answer, so this is the last known state.</span>{/if}
          </div>
          {#if vm.terms?.address}<div class="address"><Command text={vm.terms.address} /></div>{/if}
          <div class="acts"><HolderActs {vm} /></div>
        </li>
      {/each}
      {#each booked as booking (booking.id)}<OwnBooking {booking} />{/each}
      {#each requests as request (request.key + request.state)}
        {@const waits = request.state === 'waiting'}
        <li class="marked" tabindex="-1" data-request>
          <Shape tone={waits ? 'busy' : 'warn'} />
          <div class="what" role="status">
            <strong>{standingText(request)}</strong>
            <span class="muted small">For {request.wants}. {waits ? `The cluster waits for you until ${clock(request.untilMs, live.now)}, even if you close this page.` : lossText(request, reader)}</span>
            {#if waits && errors[request.key]}<span class="small">{errors[request.key]}</span>{/if}
          </div>
          <div class="acts"><button class="button slim" onclick={() => (waits ? void leave(request) : reserving.dismiss(request.key))}>{waits ? 'Leave the line' : 'Dismiss'}</button></div>
        </li>
      {/each}
      {#each ended.all as end (end.vm)}
        {@const cause = causeText(end, live.who?.subject ?? '')}
        <li class="marked" data-ended={end.vm}>
          <Shape tone="idle" />
          <div class="what" role="status">
            <span><a class="name" href="/vm/{end.vm}">{end.name}</a> on <a href="/machine/{end.machine}">{end.machine}</a></span>
            <span class="muted small numbers" title={stamp(end.timeMs)}>Ended at {clock(end.timeMs, live.now)}{cause && `, because ${cause}`}</span>
          </div>
          <div class="acts"><button class="button slim" aria-label="Dismiss {end.name}" onclick={() => dismiss(end)}>Dismiss</button></div>
        </li>
      {/each}
      {#if isEmpty}<li class="muted">{!vms.loaded ? 'Loading…' : vms.unreachable.length > 0 ? 'None is known, but a peer does not answer.' : none}</li>{/if}
    </ul>
    {#if own.length > SHOWN}<p class="more"><a href="/vms?q={encodeURIComponent(live.who?.subject ?? '')}">All {count(own.length)} of your allocations</a></p>{/if}
  </section>
{/if}

<style>
  .items > li:not(.marked) {
    align-items: center;
  }
  .items .what {
    flex-basis: 14rem;
  }
  .address {
    flex: 0 1 15rem;
  }
  .more {
    margin-top: var(--s3);
  }
</style>
