<!-- Shelf - a machine as a card: its name, address and labels, its real use, how much of it is allocated, and what runs on it. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { Care, Detail, Vm } from '../core/types'
  import { bytes, count, plural } from '../lib/format'
  import { byEnd, careText, cordonText, isAllocation, shareText, untilText } from '../lib/holding'
  import { watchHost } from '../lib/host.svelte'
  import { live } from '../lib/live.svelte'
  import { takenOf } from '../lib/look.svelte'
  import { leaderOf, machineLook } from '../lib/status'
  import { vms as list } from '../lib/vms.svelte'
  import Highlight from './Highlight.svelte'
  import Shape from './Shape.svelte'
  import Tile from './Tile.svelte'

  interface Props {
    machine: Detail
    unreachable: boolean
    vms: readonly Vm[]
    large?: boolean
    /** The page around it tells its name and lists its VMs. */
    alone?: boolean
    /** Identifies its latest launch since the page was opened. */
    launch?: string | undefined
    /** Its buttons. */
    acts?: Snippet<[machine: Detail, listed: boolean, vms: readonly Vm[], care: Care | null, teams: readonly string[]]> | undefined
  }
  let { machine, unreachable, vms, large = false, alone = false, launch, acts }: Props = $props()

  const SHOWN = 24
  const HOLDERS_SHOWN = 4
  /** A machine with VMs is never drawn as empty. */
  const LEAST = 0.02
  const HIGH = 0.9
  const watched = watchHost(() => machine.index, () => machine.name)
  const host = $derived(unreachable ? null : watched.value)
  const taken = $derived(takenOf([machine]) / 100)
  /** A host has the name of its node, with its slice if that name was taken. */
  const nodeAddress = $derived(live.members.find((one) => one.runs && [one.name, `${one.name}-${machine.slice}`].includes(machine.name))?.address.replace(/^\w+:\/\/|:\d+$/g, ''))
  /** Nothing measures a machine that is only a row of a file. */
  const listed = $derived(watched.facts ? !watched.facts.isHost : nodeAddress === undefined)
  const look = $derived(machineLook(machine, unreachable, listed ? watched.facts?.host : (host ?? undefined)))
  const address = $derived((listed ? undefined : nodeAddress) ?? watched.facts?.address)
  const labels = $derived(watched.facts?.labels ?? [])
  const teams = $derived(watched.facts?.teams ?? [])
  const holders = $derived(listed ? vms.filter(isAllocation).sort(byEnd) : [])
  const peer = $derived(leaderOf(live.members, machine.slice)?.name)
</script>

{#snippet meter(title: string, used: number | undefined, total: number | undefined, words: string)}
  <div data-use={title.toLowerCase()}>
    <dt>{title}</dt>
    <dd>{#if total}<span class="board" aria-hidden="true"><i class={{ spent: listed && used === total, high: !listed && (used ?? 0) / total >= HIGH }} style:--part={Math.min(1, (used ?? 0) / total)}></i></span>{/if}</dd>
    <dd class={['numbers', { muted: !total }]}>{total ? words : host === undefined ? '…' : 'not measured'}</dd>
  </div>
{/snippet}

<article class={['panel', { full: taken === 1 }]} data-machine={machine.name}>
  <Highlight cause={launch} />
  {#if !alone}
    <header>
      <a class="name cut" href="/machine/{machine.name}">{machine.name}</a>
      <span class={['tag small', { 'is-full': look.word === 'full' }]}>{#if look.word !== 'full'}<Shape tone={look.tone} />{/if}{look.word}</span>
    </header>
  {/if}
  <p class="muted small place" title={host?.model}>{[address, live.regions[machine.region]?.code, listed ? peer && (peer.startsWith('peer') ? peer : `peer ${peer}`) : host?.arch].filter((one) => one).join(' · ')}</p>
  {#if labels.length > 0}
    <p class="labels small" data-labels>{#each labels as label (label)}<code>{label}</code>{/each}</p>
  {/if}
  {#if teams.length > 0}<p class="says small" data-teams>Only for the {teams.length > 1 ? 'teams' : 'team'} {teams.join(', ')}</p>{/if}
  {#if machine.cordoned && watched.facts}<p class="says small" data-cordon-note>{cordonText(watched.facts)}</p>{/if}
  {#if watched.facts?.care}<p class="says small" data-care>{careText(watched.facts.care, live.now)}</p>{/if}
  {#if holders.length > 0}
    <div class="says" data-holders>
      {#each holders.slice(0, HOLDERS_SHOWN) as vm (vm.id)}
        <p><strong>{vm.subject}</strong> {untilText(vm, live.now)} <span class="muted small">{shareText(vm.terms)}</span></p>
      {/each}
      {#if holders.length > HOLDERS_SHOWN}<p class="muted small">and {count(holders.length - HOLDERS_SHOWN)} more</p>{/if}
    </div>
  {/if}
  <dl class={['small', { listed }]}>
    {#if listed}
      {@render meter('Cores', machine.cores - machine.coresFree, machine.cores, `${Number((machine.cores - machine.coresFree).toFixed(3))} of ${machine.cores}`)}
      {@render meter('Memory', machine.memory - machine.memoryFree, machine.memory, `${bytes(machine.memory - machine.memoryFree)} of ${bytes(machine.memory)}`)}
      {#if machine.devices > 0}{@render meter('Devices', machine.devices - machine.devicesFree, machine.devices, `${machine.devices - machine.devicesFree} of ${machine.devices}`)}{/if}
    {:else}
      {@render meter('CPU', host?.load, host?.cores, host ? `load ${host.load.toFixed(host.load < 10 ? 1 : 0)} on ${plural(host.cores, 'core')}` : '')}
      {@render meter('Memory', host ? host.memory - host.memoryFree : 0, host?.memory, host ? `${bytes(host.memory - host.memoryFree)} of ${bytes(host.memory)}` : '')}
      {@render meter('Disk', host ? host.disk - host.diskFree : 0, host?.disk, host ? `${bytes(host.disk - host.diskFree)} of ${bytes(host.disk)}` : '')}
    {/if}
  </dl>
  {#if !listed}
    <div class="board allocated" aria-hidden="true"><i style:--part={vms.length > 0 ? Math.max(taken, LEAST) : taken}></i></div>
  {/if}
  <p class="numbers muted small" data-free={machine.coresFree}>{unreachable ? 'Unallocated when last heard' : 'Unallocated'}: {machine.coresFree} of {plural(machine.cores, 'core')}, {bytes(machine.memoryFree)}{watched.facts?.devices ? `; ${watched.facts.devices}` : ''}</p>
  {#if !alone}
    <ul aria-label="VMs on {machine.name}">
      {#each vms.slice(0, SHOWN) as vm (vm.id)}
        <li><Tile {vm} {large} {unreachable} /></li>
      {:else}
        <li class="muted small">{list.emptyText(machine.slice)}</li>
      {/each}
      {#if vms.length > SHOWN}<li class="muted small">and {count(vms.length - SHOWN)} more</li>{/if}
    </ul>
  {/if}
  {#if watched.facts !== undefined}{@render acts?.(machine, listed, vms, watched.facts?.care ?? null, teams)}{/if}
</article>

<style>
  article {
    position: relative;
    min-width: 0;
    padding: var(--s4);
  }
  header {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--s2);
    font-size: var(--t-lead);
  }
  .place,
  .labels {
    overflow-wrap: anywhere;
  }
  .says {
    margin-top: var(--s2);
    overflow-wrap: anywhere;
  }
  strong {
    font-weight: 600;
  }
  .labels {
    display: flex;
    flex-wrap: wrap;
    gap: 4px var(--s2);
    margin-top: var(--s2);
  }
  dl {
    display: grid;
    gap: 6px;
    margin: var(--s3) 0 var(--s4);
  }
  dl > div {
    display: grid;
    grid-template-columns: 3.4rem minmax(0, 1fr) 8.6rem;
    align-items: center;
    gap: var(--s2);
  }
  dt {
    color: var(--soft);
  }
  dd {
    text-align: right;
    white-space: nowrap;
  }
  .board {
    display: block;
    height: 4px;
    overflow: hidden;
    border-radius: 2px;
    background: var(--room);
  }
  i {
    display: block;
    height: 100%;
    background: var(--taken);
    transform: scaleX(var(--part));
    transform-origin: left;
  }
  .high {
    background: var(--warn);
  }
  .allocated {
    height: 10px;
    margin-bottom: 6px;
  }
  .listed {
    margin-bottom: var(--s2);
  }
  .listed .board {
    height: 10px;
  }
  .listed i,
  .allocated i {
    background: var(--allocated);
  }
  .listed .spent,
  .full .allocated i {
    background: var(--stripes), var(--full);
  }
  .is-full {
    color: var(--full);
    font-weight: 600;
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 6px;
    margin-top: var(--s3);
  }
  li {
    display: flex;
    min-width: 0;
    max-width: 100%;
  }
</style>
