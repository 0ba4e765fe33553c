<!-- Shelf - a machine as a board: what runs stands on it, and its length shows how much memory is promised. -->
<script lang="ts">
  import type { Detail, Vm } from '../core/types'
  import { hostOf } from '../lib/api'
  import { bytes, count } from '../lib/format'
  import { machineLook } from '../lib/status'
  import { vms as list } from '../lib/vms.svelte'
  import Shape from './Shape.svelte'

  interface Props {
    machine: Detail
    unreachable: boolean
    vms: readonly Vm[]
    large?: boolean
    /** The page around it tells its name and numbers. */
    alone?: boolean
  }
  let { machine, unreachable, vms, large = false, alone = false }: Props = $props()

  const SHOWN = 24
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
  const taken = $derived(machine.memory > 0 ? 1 - machine.memoryFree / machine.memory : 0)
</script>

<article class:large data-machine={machine.name}>
  <ul aria-label="VMs on {machine.name}">
    {#each vms.slice(0, SHOWN) as vm (vm.id)}
      <li>
        <a href="/vm/{vm.id}"><span class="cut">{vm.name || vm.id}</span>{#if large}<small>{bytes(vm.memory)}</small>{/if}</a>
      </li>
    {:else}
      <li class="none">{list.emptyText(machine.slice)}</li>
    {/each}
    {#if vms.length > SHOWN}<li class="none">and {count(vms.length - SHOWN)} more</li>{/if}
  </ul>
  <div class="board" aria-hidden="true"><i style:--part={taken}></i></div>
  {#if !alone}
    <div class="line">
      <a class="name cut" href="/machine/{machine.name}">{machine.name}</a>
      {#if unreachable || machine.cordoned}<span class="tag"><Shape tone={look.tone} />{look.word}</span>{/if}
      <span class="numbers"><b>{bytes(machine.memoryFree)}</b> <span class="muted">of {bytes(machine.memory)} free</span></span>
    </div>
    <p class="numbers muted small" data-free={machine.coresFree}>
      <span class="cut" title={kind}>{kind}</span><span>{count(machine.coresFree)} of {count(machine.cores)} cores free</span>
    </p>
  {/if}
</article>

<style>
  article {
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
  li a {
    display: grid;
    align-content: center;
    min-width: 0;
    min-height: 28px;
    padding: 0 9px;
    border: 1px solid var(--line);
    border-bottom-color: var(--edge);
    border-radius: var(--r-small) var(--r-small) 0 0;
    background: var(--card);
    color: var(--text);
    font-size: var(--t-small);
    text-decoration: none;
  }
  li a:hover {
    border-color: var(--link);
    background: var(--press-wash);
  }
  .large ul {
    gap: 6px;
    min-height: 108px;
  }
  .large li a {
    min-height: 50px;
    padding: 0 12px;
    line-height: 1.35;
  }
  small {
    color: var(--soft);
    font-size: var(--t-tiny);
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
    background: var(--taken);
    transform: scaleX(var(--part));
    transform-origin: left;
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
