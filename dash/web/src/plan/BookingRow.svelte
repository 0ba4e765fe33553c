<!-- BookingRow - a row of a list for the bookings of one request, which have not started. -->
<script lang="ts">
  import { periodText, type Group } from '../lib/bookings'
  import { count } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import BookingActs from './BookingActs.svelte'
  import { namesText, noticeText } from './words'

  interface Props {
    group: Group
    /** The group's name covers no other booking of the user. */
    hasOwnName?: boolean
  }
  let { group, hasOwnName = false }: Props = $props()

  const MACHINES_NAMED = 6

  const first = $derived(group.first)
  const reader = $derived(live.who?.subject ?? '')
  const machines = $derived(group.vms.map((vm) => vm.machine))
  const guests = $derived([...new Set(group.vms.flatMap((vm) => vm.terms?.guests ?? []))])
  /** Unlike a notice, this cannot be closed. */
  const risks = $derived(reserving.notices.filter(({ vm, kind }) => (kind === 'cordoned' || kind === 'down') && group.vms.some(({ id }) => id === vm)))
  const remarks = $derived([
    first.subject === reader ? '' : guests.includes(reader) ? `You are ${first.subject}'s guest` : `by ${first.subject}`,
    first.terms?.maintenance ? 'a maintenance' : '',
    first.terms?.missed ? 'Missed, because the machine was not free in time' : group.fromMs < live.now ? 'It begins once the machine is free' : '',
    guests.length > 0 && first.subject === reader ? `with ${namesText(guests)}` : '',
  ])
</script>

<li tabindex="-1" data-vm={group.vms.map(({ id }) => id).join(' ')} data-booking>
  <div class="what">
    <span class="title">
      <a class="name cut" href="/vm/{first.id}" title={first.name}>{first.name || first.id}</a>
      <span>on {#if machines.length === 1}<a href="/machine/{first.machine}">{first.machine}</a>{:else if machines.length > MACHINES_NAMED}<span title={namesText(machines)}>{count(machines.length)} machines</span>{:else}{namesText(machines)}{/if}</span>
    </span>
    <span class="muted small numbers">{[`Booked for ${periodText(group, live.now)}`, ...remarks].filter((one) => one).join(' · ')}</span>
    {#each risks as notice (notice.id)}<span class="small" data-risk><strong>{notice.machine} is at risk.</strong> {noticeText(notice, first, live.now)?.detail}</span>{/each}
    {#if first.unobserved}<span class="small" data-unobserved>Its peer does not answer, so this is the last known state.</span>{/if}
  </div>
  <div class="acts"><BookingActs {group} {hasOwnName} /></div>
</li>

<style>
  li {
    align-items: center;
  }
  li .what {
    flex-basis: 14rem;
  }
  .title {
    display: flex;
    flex-wrap: wrap;
    column-gap: 0.3em;
  }
</style>
