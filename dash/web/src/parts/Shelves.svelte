<!--
  Shelves - machines whose exact numbers are known: up to twelve as cards, more as cells that fill as
  their machine does, by region.
-->
<script lang="ts">
  import { untrack, type Snippet } from 'svelte'
  import type { Care, Change, Detail, Region, Vm } from '../core/types'
  import { isTended, isUnreachable } from '../core/words'
  import { fleet, live } from '../lib/live.svelte'
  import { SHELVES_MAX, takenOf } from '../lib/look.svelte'
  import { machineLook, regionLook, type Look } from '../lib/status'
  import { vms } from '../lib/vms.svelte'
  import Highlight from './Highlight.svelte'
  import Shape from './Shape.svelte'
  import Shelf from './Shelf.svelte'

  interface Props {
    machines: readonly Detail[]
    /** On a page of their own: with names in the cells. */
    large?: boolean
    acts?: Snippet<[machine: Detail, listed: boolean, vms: readonly Vm[], care: Care | null, teams: readonly string[]]>
  }
  let { machines, large = false, acts }: Props = $props()

  const on = $derived.by(() => {
    const found = new Map<string, Vm[]>()
    for (const vm of vms.all) {
      const there = found.get(vm.machine)
      if (there === undefined) {
        found.set(vm.machine, [vm])
      } else {
        there.push(vm)
      }
    }
    return found
  })

  const keyOf = (change: Change): string => `${change.slice}:${change.seq}`
  const known = new Set(live.changes.map(keyOf))
  /** By machine, its latest launch since the shelves appeared. */
  let launches = $state.raw<ReadonlyMap<string, string>>(new Map())
  $effect(() => {
    const fresh = live.changes.filter((one) => one.type === 'vm_started' && !known.has(keyOf(one))).reverse()
    launches = new Map([...untrack(() => launches), ...fresh.map((one) => [one.machine, keyOf(one)] as const)])
  })

  /** What is shown of a machine and of a region, reckoned for all of them at once: so a hundred are quickly there. */
  interface Cell {
    readonly index: number
    readonly name: string
    readonly kind: 'late' | 'shut' | 'ailing' | 'tended' | 'full' | ''
    /** How much of it is taken: 0 to 1. */
    readonly part: number
    readonly word: string
    readonly coresFree: number
  }
  interface Site {
    readonly code: string
    readonly name: string
    /** Null: all is well. */
    readonly look: Look | null
    readonly silent: boolean
    readonly taken: number
    readonly cells: readonly Cell[]
  }

  const isAiling = ({ state, failing }: Detail): boolean => state === 'down' || failing

  function cellOf(machine: Detail): Cell {
    const { index, name, cordoned, coresFree } = machine
    const late = unreachable(machine, live.regions)
    const taken = takenOf([machine])
    const tended = isTended(machine.state)
    const closed = isAiling(machine) ? 'ailing' : tended ? 'tended' : ''
    const word = !late && !cordoned && machine.failing ? 'failing' : late || machine.state !== 'free' ? machineLook(machine, late).word : `${taken} %`
    return { index, name, kind: late ? 'late' : cordoned ? 'shut' : closed || (taken === 100 ? 'full' : ''), part: tended ? 0 : taken / 100, word, coresFree }
  }

  function siteOf(region: Region | undefined, here: readonly Detail[]): Site {
    const code = region?.code ?? '?'
    const look = region === undefined ? null : regionLook(region, live.stale(region))
    return {
      code,
      name: region?.city || code,
      look: look?.tone === 'ok' ? null : look,
      silent: region === undefined || region.unreachable > 0,
      taken: takenOf(here),
      cells: here.map(cellOf),
    }
  }

  const sites = $derived.by(() => {
    const found = new Map<number, Detail[]>()
    for (const machine of machines) {
      const here = found.get(machine.region)
      if (here === undefined) {
        found.set(machine.region, [machine])
      } else {
        here.push(machine)
      }
    }
    return [...found].map(([region, here]) => siteOf(live.regions[region], here)).sort((a, b) => (a.code < b.code ? -1 : 1))
  })

  /** Which machines are so changes with their regions' numbers. */
  function unreachable(machine: Detail, _: readonly Region[]): boolean {
    return live.link === 'stale' || isUnreachable(fleet, machine.index)
  }
</script>

{#if machines.length <= SHELVES_MAX}
  <div class="shelves">
    {#each machines as machine (machine.index)}
      <Shelf {machine} {large} {acts} unreachable={unreachable(machine, live.regions)} vms={on.get(machine.name) ?? []} launch={launches.get(machine.name)} />
    {/each}
  </div>
  <p class="key"><span><i class="taken"></i>allocated</span><span><i class="full"></i>no free core, memory or device</span><span><i></i>free</span></p>
{:else}
  <div class={['sites', { large }]}>
    {#each sites as site (site.code)}
      <section aria-label={site.name}>
        <h3 class="city" aria-level={large ? 2 : 3}>
          <a class="name cut" href="/machines?region={site.code}" data-region={site.code}>{site.name}</a>
          {#if site.look !== null}<span class="tag small" title={site.look.word}>{#if large || !site.silent}<Shape tone={site.look.tone} />{/if}<span class={{ 'hidden-text': !large }}>{site.look.word}</span></span>{/if}
          <span class="numbers">{site.taken} %</span>
        </h3>
        <ul>
          {#each site.cells as cell (cell.index)}
            <li class={cell.kind} style:--part={cell.part} title="{cell.name}: {cell.word}" data-machine={cell.name}>
              <Highlight cause={launches.get(cell.name)} />
              {#if large}
                <a class="name" href="/machine/{cell.name}" aria-label="{cell.name}: {cell.word}" data-free={cell.coresFree}>
                  <span class="cut tail">{cell.name}</span>
                  {#if cell.kind === 'late'}<Shape tone="warn" size={12} />{:else if cell.kind !== 'shut'}<span class="numbers part">{cell.word}</span>{/if}
                </a>
              {:else if cell.kind === 'late'}<Shape tone="warn" size={12} />{/if}
            </li>
          {/each}
        </ul>
      </section>
    {/each}
  </div>
  <p class="key">
    <span>Each cell shows how much of a machine is allocated.</span>
    <span><i class="full"></i>no free core, memory or device</span><span><i class="late"></i>unreachable</span><span><i class="shut"></i>cordoned: no new VMs</span>
    {#if machines.some(({ state }) => state === 'cleaning')}<span><i class="tended"></i>cleaning</span>{/if}
    {#if machines.some(isAiling)}<span><i class="ailing"></i>down, or its cleaning fails</span>{/if}
  </p>
{/if}

<style>
  /* Names of machines differ at their end: what is cut off is the beginning. */
  .tail {
    direction: rtl;
    text-align: left;
  }
  .shelves {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(300px, 100%), 1fr));
    gap: var(--s4);
  }
  .sites {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(170px, 1fr));
    gap: var(--s5) var(--s6);
  }
  .sites.large {
    grid-template-columns: repeat(auto-fill, minmax(min(420px, 100%), 1fr));
  }
  .city {
    display: flex;
    font-size: var(--t-text);
    align-items: center;
    gap: var(--s2);
    padding-bottom: 5px;
  }
  .city > :last-child {
    margin-left: auto;
    color: var(--soft);
    font-size: var(--t-small);
    font-weight: 400;
    white-space: nowrap;
  }
  .city .tag {
    font-weight: 400;
  }
  ul {
    display: grid;
    grid-template-columns: repeat(5, minmax(0, 1fr));
    gap: 3px;
  }
  li {
    --filled: var(--allocated);
    position: relative;
    height: 18px;
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: 3px;
    background: linear-gradient(var(--filled) 0 0) 0 0 / calc(100% * var(--part)) no-repeat var(--card);
  }
  li > :global(svg) {
    display: block;
    margin: 1px auto;
  }
  .large ul {
    gap: 5px;
  }
  .large li {
    height: 42px;
    border-radius: var(--r-small);
    background:
      linear-gradient(var(--filled) 0 0) 0 100% / calc(100% * var(--part)) 7px no-repeat,
      linear-gradient(var(--room) 0 0) 0 100% / 100% 7px no-repeat,
      var(--card);
  }
  li.full,
  .key .full {
    background: var(--stripes), var(--full);
  }
  .large li.full {
    background:
      var(--stripes) 0 100% / 100% 7px no-repeat,
      linear-gradient(var(--full) 0 0) 0 100% / 100% 7px no-repeat,
      var(--card);
  }
  .large li:hover {
    border-color: var(--link);
  }
  li a {
    display: flex;
    align-items: baseline;
    justify-content: space-between;
    gap: 4px;
    height: 100%;
    padding: 7px 6px 0;
    font-size: var(--t-tiny);
    font-weight: 400;
    line-height: 1.4;
  }
  li a:focus-visible {
    outline-offset: -3px;
  }
  li .part {
    color: var(--soft);
    white-space: nowrap;
  }
  li.late,
  .key .late {
    border: 2px solid var(--warn);
    background: var(--warn-wash);
  }
  li.shut,
  .key .shut {
    border: 1px dashed var(--edge);
  }
  li.shut {
    --filled: color-mix(in srgb, var(--allocated) 50%, transparent);
  }
  .key {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2) var(--s4);
    margin-top: 20px;
    color: var(--soft);
    font-size: var(--t-small);
  }
  .key i {
    display: inline-block;
    width: 16px;
    height: 8px;
    margin-right: 6px;
    border-radius: 2px;
    background: var(--room);
  }
  .key .taken {
    background: var(--allocated);
  }
  li.tended,
  .key .tended {
    border: 2px dotted var(--warn);
  }
  li.ailing,
  .key .ailing {
    border: 3px double var(--bad);
  }
  .key .shut,
  .key .ailing,
  .key .tended {
    background: none;
  }
  @media (max-width: 760px) {
    .sites:not(.large) {
      grid-template-columns: repeat(2, minmax(0, 1fr));
    }
    .large .part {
      display: none;
    }
    .late a {
      flex-direction: column;
      justify-content: flex-start;
      gap: 2px;
      padding: 2px 5px 0;
    }
  }
</style>
