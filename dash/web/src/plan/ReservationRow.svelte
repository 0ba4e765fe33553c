<!-- ReservationRow - a row of the user's list for an allocation that is the user's own, open to the user, or on offer. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { bytes, stamp } from '../lib/format'
  import { endOf, left, shareText, untilText } from '../lib/holding'
  import { MEMORY_MIN, type Waiter } from '../lib/line'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { cpuText } from '../lib/status'
  import HolderActs from '../parts/HolderActs.svelte'
  import Login from './Login.svelte'
  import ShareActs from './ShareActs.svelte'
  import { awaitedText, namesText } from './words'

  /** `waiters` may have those for other machines too. */
  let { vm, waiters }: { vm: Vm; waiters: readonly Waiter[] } = $props()

  const terms = $derived(vm.terms)
  const reader = $derived(live.who?.subject ?? '')
  const isOwn = $derived(vm.subject === reader)
  const isGuest = $derived(terms?.guests.includes(reader) ?? false)
  const end = $derived(endOf(vm) ?? Infinity)
  const awaited = $derived(awaitedText(vm.machine, waiters, live.now))
  const facts = $derived([
    terms?.whole || (terms?.devices && vm.reservedCores === 0 && vm.memory <= MEMORY_MIN) ? '' : `${cpuText(vm)}, ${bytes(vm.memory)}`,
    shareText(terms),
    untilText(vm, live.now),
    end === Infinity ? '' : `${left(end - live.now)} left`,
    terms?.fixedEnd ? 'cannot be extended' : '',
  ])
  const sharing = $derived(
    isOwn
      ? [terms?.guests.length ? `Guests: ${namesText(terms.guests)}.` : '', terms?.offeredTo ? `Offered to ${terms.offeredTo}.` : '']
      : [isGuest ? `You are ${vm.subject}'s guest.` : '', terms?.offeredTo === reader ? `${vm.subject} offers it to you.` : ''],
  )
</script>

<li tabindex="-1" data-vm={vm.id}>
  <div class="what">
    <span><a class="name" href="/vm/{vm.id}">{vm.name}</a> on <a href="/machine/{vm.machine}">{vm.machine}</a></span>
    <span class="muted small numbers" title={end === Infinity ? undefined : stamp(end)}>{facts.filter((one) => one).join(' · ')}</span>
    {#if sharing.some((one) => one)}<span class="small" data-sharing>{sharing.join(' ')}</span>{/if}
    {#if awaited !== ''}<span class="small" data-awaited>{awaited}</span>{/if}
    {#if reserving.notes[vm.id]}<span class="small" data-note>{reserving.notes[vm.id]} That condition has excluded no machine.</span>{/if}
    {#if vm.unobserved}<span class="small" data-unobserved>Its peer does not answer, so this is the last known state.</span>{/if}
  </div>
  {#if terms?.address && (isOwn || isGuest)}<div class="address"><Login address={terms.address} /></div>{/if}
  <div class="acts">
    <ShareActs {vm} />
    {#if isOwn}<HolderActs {vm} />{/if}
  </div>
</li>

<style>
  li {
    align-items: center;
  }
  li .what {
    flex-basis: 14rem;
  }
  .address {
    flex: 0 1 17rem;
  }
</style>
