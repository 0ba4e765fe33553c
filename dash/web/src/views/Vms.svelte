<!-- Vms - all VMs, the unwell ones first, then the user's own reservations; the list changes by itself. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { emptyText } from '../lib/absent'
  import { count, plural } from '../lib/format'
  import { isAllocation } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import { vmTrouble } from '../lib/trouble'
  import { trouble } from '../lib/unwell.svelte'
  import { vms } from '../lib/vms.svelte'
  import Absent from '../parts/Absent.svelte'
  import Act from '../parts/Act.svelte'
  import Destroy from '../parts/Destroy.svelte'
  import Launch from '../parts/Launch.svelte'
  import Reserve from '../parts/Reserve.svelte'
  import VmTable from '../parts/VmTable.svelte'

  const ROWS = 100 // in the page at once; more on request

  let destroy: Destroy
  let reserve: Reserve
  let heading: HTMLElement
  let rows = $state(ROWS)

  const q = $derived(route.get('q').trim().toLowerCase())
  const matching = $derived(
    q === ''
      ? vms.all
      : vms.all.filter((vm) =>
          [vm.id, vm.name, vm.region, vm.machine, vm.state, vm.subject].some((word) => word.toLowerCase().includes(q)),
        ),
  )
  const rank = (vm: Vm): number => (vmTrouble(vm) !== null ? 0 : isAllocation(vm) && vm.terms?.reserved && vm.subject === live.who?.subject ? 1 : 2)
  const sorted = $derived([0, 1, 2].flatMap((one) => matching.filter((vm) => rank(vm) === one)))
  const shown = $derived(sorted.slice(0, rows))
</script>

<div class="head">
  <h1 tabindex="-1" bind:this={heading}>VMs</h1>
  <p class="muted numbers" id="vms-title">
    {#if vms.all.length > 0}
      <span class="numbers">{plural(vms.all.length, 'VM')}{vms.more ? ' and more' : ''}</span>{trouble.vms.length > 0 ? `, ${count(trouble.vms.length)} unhealthy` : ''}
    {/if}
  </p>
  <div class="tools">
    <input
      class="field"
      type="search"
      placeholder="Find a VM  /"
      aria-label="Find a VM"
      autocomplete="off"
      data-filter
      value={route.get('q')}
      oninput={(event) => route.set('q', event.currentTarget.value)}
    />
    <Act denied={denial(live.who, 'launch')} onpress={() => reserve.open({})}>Reserve a machine…</Act>
    <Launch />
  </div>
</div>

{#if live.who !== null && !live.has('read')}
  <p class="note warn">This token lacks the scope "read": the VMs cannot be listed.</p>
{:else}
  {#if vms.error !== null && vms.error.status !== 401}
    <p class="note bad">The VMs could not be listed: {vms.error.message} <span class="muted">{vms.error.hint}</span></p>
  {/if}
  <Absent nodes={vms.absent} what="VMs" />
  <VmTable
    vms={shown}
    full
    ondestroy={(vm) => destroy.ask(vm)}
    none={!vms.loaded
      ? 'Loading VMs…'
      : live.machines === 0 && vms.absent.length === 0
        ? 'The cluster has no machines. Add one on the Machines page.'
        : q === ''
          ? emptyText(vms.absent, 'No VMs yet. Launch one here or from the command line.')
          : `No VM matches “${route.get('q')}”. The search covers names, IDs, machines, owners and states.`}
  />
  {#if matching.length > shown.length}
    <p class="more">
      <button class="button slim" onclick={() => (rows += ROWS)}>Show more</button>
      <span class="muted numbers">{count(shown.length)} of {count(matching.length)}{vms.more ? ' and more' : ''}</span>
    </p>
  {/if}
{/if}
<p class="same">Command line: <code>flyrpc list</code>, <code>flyrpc launch</code></p>
<Reserve bind:this={reserve} />
<Destroy bind:this={destroy} ondestroyed={() => heading.focus()} />

<style>
  .note {
    margin-bottom: var(--s4);
  }
  .more {
    display: flex;
    align-items: center;
    gap: var(--s3);
    margin-top: var(--s3);
  }
  @media (max-width: 760px) {
    .head .tools input[type='search'] {
      flex-basis: 100%;
    }
  }
</style>
