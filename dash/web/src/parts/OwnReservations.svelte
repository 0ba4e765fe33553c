<!-- OwnReservations - the user's own reservations with their addresses, and this page's requests that wait in line. -->
<script lang="ts">
  import { bytes, count, stamp } from '../lib/format'
  import { byEnd, endOf, isAllocation, left, shareText, untilText } from '../lib/holding'
  import { demandText } from '../lib/line'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { cpuText } from '../lib/status'
  import { vms } from '../lib/vms.svelte'
  import Command from './Command.svelte'
  import HolderActs from './HolderActs.svelte'
  import Shape from './Shape.svelte'

  interface Props {
    /** Said while there are none. Empty: the section is then left out. */
    none?: string
  }
  let { none = '' }: Props = $props()

  const SHOWN = 10
  const own = $derived(vms.all.filter((vm) => isAllocation(vm) && vm.subject === live.who?.subject && (none !== '' || vm.terms?.reserved)).sort(byEnd))
  const isEmpty = $derived(own.length === 0 && reserving.requests.length === 0)
</script>

{#if !isEmpty || none !== ''}
  <section class="sect" aria-labelledby="own-title" data-own>
    <div class="bar"><h2 id="own-title">Your reservations</h2></div>
    <ul class="items">
      {#each own.slice(0, SHOWN) as vm (vm.id)}
        {@const end = endOf(vm) ?? Infinity}
        <li data-vm={vm.id}>
          <div class="what">
            <span><a class="name" href="/vm/{vm.id}">{vm.name}</a> on <a href="/machine/{vm.machine}">{vm.machine}</a></span>
            <span class="muted small numbers" title={end === Infinity ? undefined : stamp(end)}>
              {[vm.terms?.whole ? '' : `${cpuText(vm)}, ${bytes(vm.memory)}`, shareText(vm.terms), untilText(vm, live.now), end === Infinity ? '' : `${left(end - live.now)} left`].filter((one) => one).join(' · ')}
            </span>
          </div>
          {#if vm.terms?.address}<div class="address"><Command text={vm.terms.address} /></div>{/if}
          <div class="acts"><HolderActs {vm} /></div>
        </li>
      {/each}
      {#each reserving.requests as request (request)}
        <li class="marked" data-request>
          <Shape tone={request.error === '' ? 'busy' : 'warn'} />
          <div class="what" role="status">
            <strong>{request.error !== '' ? 'No longer waiting' : request.position > 0 ? `Number ${request.position} in line` : 'Waiting without the line, which does not answer'}</strong>
            <span class="muted small">For {demandText(request.spec)}. {request.error || 'The request ends if you close or reload this page.'}</span>
          </div>
          <div class="acts"><button class="button slim" onclick={() => reserving.dismiss(request)}>{request.error === '' ? 'Leave the line' : 'Dismiss'}</button></div>
        </li>
      {/each}
      {#if isEmpty}<li class="muted">{vms.loaded ? none : 'Loading…'}</li>{/if}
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
