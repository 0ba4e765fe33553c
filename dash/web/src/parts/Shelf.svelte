<!-- Shelf - a machine as a board: what runs stands on it, and its length shows how much of its memory or cores is promised. -->
<script lang="ts">
  import type { Detail, Vm } from '../core/types'
  import { hostOf } from '../lib/api'
  import { bytes, count } from '../lib/format'
  import { takenOf } from '../lib/look.svelte'
  import { machineLook } from '../lib/status'
  import { vms as list } from '../lib/vms.svelte'
  import Highlight from './Highlight.svelte'
  import Shape from './Shape.svelte'
  import Tile from './Tile.svelte'

  interface Props {
    machine: Detail
    unreachable: boolean
    vms: readonly Vm[]
    large?: boolean
    /** The page around it tells its name and numbers. */
    alone?: boolean
    /** Identifies its latest launch since the page was opened. */
    launch?: string | undefined
  }
  let { machine, unreachable, vms, large = false, alone = false, launch }: Props = $props()

  const SHOWN = 24
  /** A machine with VMs is never drawn as empty. */
  const LEAST = 0.02
  const look = $derived(machineLook(machine, unreachable))
  const { index } = $derived(machine)
  /** What kind of machine it is; "": nobody has told. */
  let kind = $state('')
  $effect(() => {
    if (!alone) {
      void hostOf(index).then(
        (host) => (kind = host === null ? '' : [host.model, host.arch].filter((word) => word !== '').join(', ')),
        () => undefined, // it stands there without
      )
    }
  })
  const taken = $derived(takenOf([machine]) / 100)
</script>

<article class:large class:full={taken === 1} data-machine={machine.name}>
  <Highlight cause={launch} />
  <ul aria-label="VMs on {machine.name}">
    {#each vms.slice(0, SHOWN) as vm (vm.id)}
      <li><Tile {vm} {large} {unreachable} /></li>
    {:else}
      <li class="none">{list.emptyText(machine.slice)}</li>
    {/each}
    {#if vms.length > SHOWN}<li class="none">and {count(vms.length - SHOWN)} more</li>{/if}
  </ul>
  <div class="board" aria-hidden="true"><i style:--part={vms.length > 0 ? Math.max(taken, LEAST) : taken}></i></div>
  {#if !alone}
    <div class="line">
      <a class="name cut" href="/machine/{machine.name}">{machine.name}</a>
      {#if unreachable || machine.cordoned}<span class="tag"><Shape tone={look.tone} />{look.word}</span>{:else if taken === 1}<span class="tag is-full">full</span>{/if}
      <span class="numbers"><b>{bytes(machine.memoryFree)}</b> <span class="muted">of {bytes(machine.memory)} free</span></span>
    </div>
    <p class="numbers muted small" data-free={machine.coresFree}>
      <span class="cut" title={kind}>{kind}</span><span>{count(machine.coresFree)} of {count(machine.cores)} cores free</span>
    </p>
  {/if}
</article>

<style>
  article {
    --reach: -8px;
    position: relative;
    display: flex;
    flex-direction: column;
    min-width: 0;
  }
  ul {
    display: flex;
    flex: 1;
    flex-wrap: wrap-reverse;
    align-content: flex-start;
    gap: 4px;
    min-height: 60px;
    padding: 0 6px;
  }
  li {
    display: flex;
    min-width: 0;
    max-width: 100%;
  }
  .large ul {
    gap: 6px;
    min-height: 108px;
  }
  .none {
    padding-bottom: 8px;
    color: var(--soft);
    font-size: var(--t-small);
  }
  .board {
    height: 8px;
    overflow: hidden;
    border-radius: 2px;
    background: var(--room);
  }
  .large .board {
    height: 12px;
    border-radius: 3px;
  }
  .board i {
    display: block;
    height: 100%;
    background: var(--allocated);
    transform: scaleX(var(--part));
    transform-origin: left;
  }
  .full .board i {
    background: var(--stripes), var(--full);
  }
  .is-full {
    color: var(--full);
    font-weight: 600;
  }
  .line {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
    padding-top: 9px;
  }
  .line > :last-child {
    margin-left: auto;
    white-space: nowrap;
  }
  .line .tag {
    align-self: center;
    font-size: var(--t-small);
  }
  b {
    font-weight: 600;
  }
  p {
    display: flex;
    justify-content: space-between;
    gap: var(--s3);
  }
  p > :last-child {
    white-space: nowrap;
  }
  @media (max-width: 760px) {
    ul {
      min-height: 44px;
    }
    .large ul {
      min-height: 0;
    }
  }
</style>
