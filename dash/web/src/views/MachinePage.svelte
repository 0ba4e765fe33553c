<!-- MachinePage - one machine: what stands on it, what is left of it, and which node keeps it. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { isUnreachable } from '../core/words'
  import { findMachine } from '../lib/api'
  import { bytes, count } from '../lib/format'
  import { fleet, live } from '../lib/live.svelte'
  import { lookAt } from '../lib/look.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { route } from '../lib/route.svelte'
  import { watchHost } from '../lib/host.svelte'
  import { leaderOf, machineLook } from '../lib/status'
  import { hours, percent, type Usage } from '../lib/usage'
  import { vms } from '../lib/vms.svelte'
  import Host from '../parts/Host.svelte'
  import MachineActs from '../parts/MachineActs.svelte'
  import Maintain from '../parts/Maintain.svelte'
  import Reserve from '../parts/Reserve.svelte'
  import Shape from '../parts/Shape.svelte'
  import Shelf from '../parts/Shelf.svelte'
  import VmTable from '../parts/VmTable.svelte'
  import MachineBookings from '../plan/MachineBookings.svelte'

  // the shell makes the page anew for another name
  const name = untrack(() => route.id)

  let reserve: Reserve
  let maintain: Maintain
  let index = $state<number | null>(null)
  let error = $state('')
  const looked = lookAt('machine', () => (index === null ? [] : [index]))
  const machine = $derived(looked.all.find((one) => one.name === name))
  const region = $derived(machine === undefined ? undefined : live.regions[machine.region])
  const owner = $derived(leaderOf(live.members, machine?.slice ?? ''))
  const on = $derived(vms.all.filter((vm) => vm.machine === name))
  const late = $derived(machine !== undefined && live.regions.length > 0 && (live.link !== 'live' || isUnreachable(fleet, machine.index)))
  // it may leave, and its number is another one after the dash began a new life
  const mayRead = $derived(live.has('read'))
  $effect(() => {
    void machine?.index
    if (!mayRead) {
      return
    }
    void findMachine(name).then(
      (found) => {
        index = found
        error = found === null ? `Machine ${name} was not found.` : ''
      },
      (thrown: unknown) => (error = thrown instanceof Error ? thrown.message : String(thrown)),
    )
  })

  const host = watchHost(() => machine?.index)

  const USAGE_MS = 60_000
  const usage = new Resource<Usage>(() => `/v1/usage?by=machine&since=30d&machine=${encodeURIComponent(name)}`)
  const hasUsage = $derived(host.facts?.isHost === false && live.has('watch'))
  $effect(() => (hasUsage ? untrack(() => usage.watch(USAGE_MS)) : undefined))
  const utilization = $derived(usage.value?.unreachable?.length === 0 ? usage.value.total.utilization : null)
</script>

<nav class="crumb small muted" aria-label="Breadcrumb">
  <a href="/machines">Machines</a> /
  {#if region !== undefined}<a href="/machines?region={region.code}">{region.city || region.code}</a> /{/if}
</nav>
<div class="head">
  <h1 tabindex="-1">{name}</h1>
  {#if machine !== undefined}
    {const look = $derived(machineLook(machine, late, host.facts?.host))}
    <span class="tag"><Shape tone={look.tone} />{look.word}</span>
    {#if host.facts?.isHost === false && live.has('admin')}<div class="tools"><button class="button" onclick={() => maintain.open(name)}>Maintenance…</button></div>{/if}
  {/if}
</div>

{#if machine !== undefined}
  <div class="split">
    <Shelf {machine} unreachable={late} vms={on} large alone>
      {#snippet acts(shown, listed, there, care, teams)}<MachineActs machine={shown} {listed} {care} {teams} vms={there} onreserve={() => reserve.open({ machine: name })} />{/snippet}
    </Shelf>
    <dl class="facts">
      <div><dt>Cores</dt><dd class="numbers">{count(machine.coresFree)} of {count(machine.cores)} free{late ? ' when last heard' : ''}</dd></div>
      <div><dt>Memory</dt><dd class="numbers">{bytes(machine.memoryFree)} of {bytes(machine.memory)} free{late ? ' when last heard' : ''}</dd></div>
      <div>
        <dt>{late || (owner !== undefined && owner.state !== 'alive') ? 'Last served by' : 'Served by'}</dt>
        <dd>{#if owner !== undefined}<a href="/members?q={owner.name}">{owner.name}</a>{owner.state === 'alive' ? '' : owner.state === 'left' ? ', which has left' : `, which is ${owner.state}`}{:else}slice <span class="mono">{machine.slice}</span>{/if}</dd>
      </div>
      {#if utilization !== null}
        <div data-utilization>
          <dt>Utilization</dt>
          <dd class="numbers"><a href="/usage?by=machine">{percent(utilization.fraction)}</a> in the last 30 days{utilization.down_hours > 0 ? `, down for ${hours(utilization.down_hours)} h` : ''}</dd>
        </div>
      {/if}
    </dl>
  </div>

  <section class="sect" aria-labelledby="on-title">
    <div class="bar"><h2 id="on-title">VMs</h2></div>
    <VmTable vms={on} together none={vms.emptyText(machine.slice)} />
  </section>
  {#if host.facts?.isHost === false}<MachineBookings machine={name} />{/if}
  {#if !late}<Host {machine} />{/if}
{:else if error !== ''}
  <p class="muted">{error} The machine may have been removed, or the link may be wrong. <a href="/machines">All machines</a></p>
{:else}
  <p class="muted" role="status">Loading the machine…</p>
{/if}
<p class="same">
  Command line: <code>flyrpc machines{region === undefined ? '' : ` --region ${region.code}`}</code>
</p>
<Reserve bind:this={reserve} />
<Maintain bind:this={maintain} />

<style>
  .split {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr);
    gap: var(--s7);
    align-items: start;
  }
  @media (max-width: 760px) {
    .split {
      grid-template-columns: minmax(0, 1fr);
      gap: var(--s5);
    }
  }
</style>
