<!-- Needs - what is unwell: a line of what, one of why, and a button with the likeliest remedy. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { ApiError, wantVm } from '../lib/api'
  import { count } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import type { Trouble } from '../lib/trouble'
  import { vms } from '../lib/vms.svelte'
  import Shape from './Shape.svelte'

  interface Props {
    all: readonly Trouble[]
  }
  let { all }: Props = $props()

  const SHOWN = 5
  let busy = $state('')
  let error = $state.raw<{ id: string; words: string } | null>(null)

  function mayStart(vm: Vm): boolean {
    return live.has('run') && (vm.subject === live.who?.subject || live.has('admin'))
  }
  async function start({ id }: Vm): Promise<void> {
    busy = id
    error = null
    try {
      await wantVm(id, 'start')
      vms.refresh()
    } catch (thrown) {
      error = { id, words: thrown instanceof ApiError ? `${thrown.message} ${thrown.hint}` : String(thrown) }
    } finally {
      busy = ''
    }
  }
</script>

{#if all.length > 0}
  <ul class="panel">
    {#each all.slice(0, SHOWN) as one, i (i)}
      <li data-trouble={one.tone}>
        <Shape tone={one.tone} size={18} />
        <strong class={{ alone: one.why === '' }}>{one.what}</strong>
        <span class="why">
          {one.why}
          {#if one.ended !== null && error?.id === one.ended.id}<span class="bad" role="alert">{error.words}</span>{/if}
        </span>
        <span class="do">
          {#if one.ended !== null && mayStart(one.ended)}
            {const vm = $derived(one.ended)}
            <a class="button slim" href={one.href}>View details</a>
            <button class="button slim" disabled={busy !== ''} onclick={() => void start(vm)}>Start {vm.name || vm.id}</button>
          {:else}
            <a class="button slim" href={one.href}>{one.act}</a>
          {/if}
        </span>
      </li>
    {/each}
    {#if all.length > SHOWN}<li class="rest muted">and {count(all.length - SHOWN)} more, under Apps, Settings, VMs and Members</li>{/if}
  </ul>
{/if}

<style>
  ul {
    margin-top: var(--s5);
  }
  li {
    display: grid;
    grid-template-columns: 20px minmax(0, 1fr) auto;
    align-items: center;
    gap: 2px var(--s3);
    padding: 14px var(--s4);
  }
  li + li {
    border-top: 1px solid var(--line);
  }
  li.rest {
    display: block;
  }
  strong {
    font-weight: 600;
    overflow-wrap: anywhere;
  }
  .alone {
    grid-row: span 2;
  }
  li:has(.alone) > :global(svg) {
    grid-row: span 2;
  }
  li:has(.alone) .why {
    display: none;
  }
  .why {
    grid-column: 2;
    color: var(--soft);
    font-size: var(--t-small);
    overflow-wrap: anywhere;
  }
  .bad {
    color: var(--bad);
  }
  .do {
    grid-column: 3;
    grid-row: 1 / span 2;
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
    max-width: 24rem;
  }
  .do :global(.button) {
    max-width: 100%;
    overflow: hidden;
    text-overflow: ellipsis;
  }
  @media (max-width: 760px) {
    li {
      grid-template-columns: 20px minmax(0, 1fr);
    }
    .do {
      grid-column: 2;
      grid-row: auto;
      margin-top: var(--s2);
    }
  }
</style>
