<!--
  Overview - is all well? If not: what, why, and which button. Then what runs, what changed last, and
  the machines that carry it.
-->
<script lang="ts">
  import { onMount, type Component } from 'svelte'
  import { CELL_CORDONED, CELL_LEVEL, CELL_MACHINE } from '../core/types'
  import { isUnreachable } from '../core/words'
  import { age, count, plural, stamp } from '../lib/format'
  import { fleet, live } from '../lib/live.svelte'
  import { lookAtRegion, NAMED_MAX } from '../lib/look.svelte'
  import { apps } from '../lib/apps.svelte'
  import { news } from '../lib/news'
  import { vmTrouble } from '../lib/trouble'
  import { trouble, watchAiling } from '../lib/unwell.svelte'
  import { vms } from '../lib/vms.svelte'
  import AppTable from '../parts/AppTable.svelte'
  import Needs from '../parts/Needs.svelte'
  import Shape from '../parts/Shape.svelte'
  import Shelves from '../parts/Shelves.svelte'
  import VmTable from '../parts/VmTable.svelte'

  const ROWS = 7
  const APP_ROWS = 10
  const NEWS = 7

  onMount(() => apps.watch())
  watchAiling()

  const machines = lookAtRegion('overview', () => undefined)
  // a large cluster is drawn as dots, by the canvas, which comes later
  let Dots = $state.raw<Component<{ plain: boolean }> | null>(null)
  let failed = $state(false)
  $effect(() => {
    if (live.machines > NAMED_MAX) {
      void import('./Fleet.svelte').then(
        (module) => (Dots = module.default),
        () => (failed = true),
      )
    }
  })

  const sums = $derived.by(() => {
    let cores = 0
    let coresFree = 0
    let unreachable = 0
    let cordoned = 0
    let ailing = 0
    let room = false
    for (const region of live.regions) {
      cores += region.coresTotal
      coresFree += region.coresFree
      unreachable += region.unreachable
      cordoned += region.cordoned
      ailing += region.down + region.failing
      room ||= region.memoryFree > 0
    }
    // The sums of a region include its unreachable machines.
    room &&= unreachable === 0 || fleet.cells.some((cell, i) => (cell & (CELL_MACHINE | CELL_CORDONED)) === CELL_MACHINE && (cell & CELL_LEVEL) < CELL_LEVEL && !isUnreachable(fleet, i))
    const left = unreachable >= live.machines ? '' : room ? ', with free capacity' : ailing > 0 ? ', but none is free' : cordoned > 0 ? ', but full or cordoned' : ', but full'
    return { cores, coresFree, unreachable, left }
  })
  /** The VMs that are no replicas of an app. */
  const others = $derived.by(() => {
    const names = new Set(apps.known.map((app) => app.name))
    return vms.all.filter((vm) => vm.release === 0 || !names.has(vm.name))
  })
  const running = $derived(apps.all.filter((app) => app.healthy > 0).length)
  const started = $derived(others.filter((vm) => vm.state === 'started'))
  const observed = $derived(started.filter((vm) => !vm.unobserved))
  const programs = $derived(observed.filter((vm) => vm.program !== null).length)
  const allocations = $derived(observed.length - programs)
  const unknown = $derived(started.length - observed.length)
  /** The unwell first, then the newest. */
  const shown = $derived([...new Set([...others.filter((vm) => vmTrouble(vm) !== null).slice(0, ROWS), ...others.slice(0, ROWS)])].slice(0, ROWS))
  const latest = $derived.by(() => {
    void vms.all
    return news(live.changes, live.members, (vm) => vms.get(vm)?.subject ?? '', NEWS, (name) => apps.known.some((app) => app.name === name), apps.known.flatMap((app) => app.events))
  })
  const tone = $derived(live.link === 'live' ? trouble.tone : 'warn')
  const mayRead = $derived(live.has('read'))
  /** A cluster that was just made. */
  const bare = $derived(live.link === 'live' && live.machines === 0 && trouble.all.every((one) => one.href === '/machines?add=1'))
  /** All of it comes at once: nothing moves under who reads. */
  const ready = $derived(live.link !== 'connecting' && (vms.loaded || vms.error !== null || !mayRead))
</script>

<div class="verdict" data-verdict={tone}>
  {#if tone === 'ok'}
    <svg class="lamp" viewBox="0 0 44 44" aria-hidden="true"><circle cx="22" cy="22" r="21" /><path d="m13.5 22.5 6 6 11-12.5" /></svg>
  {:else}
    <span class="lamp"><Shape {tone} size={44} /></span>
  {/if}
  <div class="says">
    <h1>
      {live.link === 'connecting'
        ? 'Connecting…'
        : live.link === 'stale'
          ? 'Cluster is unreachable'
          : bare
            ? 'Ready for the first machine'
            : trouble.verdict}
    </h1>
    <p class="numbers">
      {#if bare}<b>{live.node.name}</b> is running, but the cluster has no machines for VMs.
      {:else}
        {#if live.link === 'stale'}Last known:{/if}
        {#if apps.loaded}
          <b>{apps.all.length === 0 ? 'No app' : `${running < apps.all.length ? `${count(running)} of ` : ''}${plural(apps.all.length, 'app')}`}</b>
          {apps.all.length < 2 || running === 1 ? 'is' : 'are'} running.
        {/if}
        {#if programs > 0}<b>{plural(programs, 'VM')}{vms.more ? ' and more' : ''}</b> {programs === 1 ? 'runs a program' : 'run programs'}.{/if}
        {#if allocations > 0}<b>{plural(allocations, 'allocation')}{vms.more ? ' and more' : ''}</b> {allocations === 1 ? 'reserves' : 'reserve'} capacity.{/if}
        {#if unknown > 0}The state of <b>{plural(unknown, 'VM')}</b> is unknown.{:else if vms.unreachable.length > 0}Some VMs cannot be listed.{/if}
      {/if}
      {#if live.machines > 0}
        <b>{sums.unreachable > 0 ? `${count(live.machines - sums.unreachable)} of ` : ''}{plural(live.machines, 'machine')}</b>
        {live.machines === 1 || live.machines - sums.unreachable === 1 ? 'is' : 'are'} {sums.unreachable > 0 ? 'served' : 'in the cluster'}{sums.left}.
      {/if}
    </p>
  </div>
  {#if bare}<a class="button main" href="/machines?add=1">Add a machine…</a>{:else}<a class="button main" href="/deploy">Deploy an app</a>{/if}
</div>
{#if !bare}<Needs all={trouble.all} />{/if}

{#if ready && !bare}
  <div class="two">
    <div>
      <section class="sect" aria-labelledby="apps-title">
        <div class="bar"><h2 id="apps-title">Apps</h2>{#if apps.all.length > APP_ROWS}<a href="/apps">All {count(apps.all.length)} apps</a>{/if}</div>
        {#if apps.error !== ''}<p class="note warn">The apps could not be listed: {apps.error}</p>{/if}
        {#if apps.loaded && apps.all.length === 0}
          <ul class="start">
            <li><h3>No apps yet. Deploy a git repository, an image, a directory or a Compose file:</h3><a class="button" href="/deploy">Choose a source</a></li>
            <li><h3>Or try the demo:</h3><a class="button" href="/useless">The useless machine</a></li>
          </ul>
        {:else if apps.loaded || apps.error === ''}
          <AppTable apps={apps.all.slice(0, APP_ROWS)} none="Loading apps…" />
        {/if}
      </section>
      {#if others.length > 0 || (vms.error !== null && vms.error.status !== 401)}
        <section class="sect" aria-labelledby="runs-title">
          <div class="bar"><h2 id="runs-title">{apps.all.length > 0 ? 'Other VMs' : 'VMs'}</h2><a href="/vms">All VMs</a></div>
          <VmTable vms={shown} none="The VMs could not be listed: {vms.error?.message}" />
        </section>
      {/if}
    </div>

    <section class="sect" aria-labelledby="news-title">
      <div class="bar"><h2 id="news-title">Recent events</h2><a href="/history">History</a></div>
      <ol>
        {#each latest as one (one.key)}
          <li>
            <Shape tone={one.tone} size={12} />
            <span><a class="name" href={one.href}>{one.name}</a> {one.did}</span>
            <span class="when" title={stamp(one.timeMs)}>{one.who === '' ? '' : `${one.who}, `}{age(live.now - one.timeMs)} ago</span>
          </li>
        {:else}
          <li><span class="when">No events since this node started.</span></li>
        {/each}
      </ol>
    </section>
  </div>

  <section class="sect" aria-labelledby="machines-title">
    <div class="bar">
      <h2 id="machines-title">Machines</h2>
      <span class="muted small numbers" data-cores-free={sums.coresFree}>{count(sums.coresFree)} of {plural(sums.cores, 'core')} free{sums.unreachable > 0 ? ', counting unreachable machines' : ''}</span>
      <a href="/machines">All machines</a>
    </div>
    {#if live.machines > NAMED_MAX}
      {#if Dots !== null}<Dots plain />{:else if failed}<p class="muted">The machines could not be loaded. Reload the page.</p>{/if}
    {:else if machines.all.length > 0}
      <Shelves machines={machines.all} />
    {/if}
  </section>
{/if}
{#if ready}
  <p class="same">Command line: <code>flyrpc doctor</code>, <code>flyrpc apps</code>, <code>flyrpc top</code></p>
{/if}

<style>
  .verdict {
    display: flex;
    align-items: flex-start;
    gap: var(--s4);
  }
  .lamp {
    flex: none;
    width: 44px;
    height: 44px;
    margin-top: 1px;
    fill: none;
    stroke: var(--ok);
    stroke-linecap: round;
    stroke-linejoin: round;
    stroke-width: 2;
  }
  .lamp path {
    stroke-width: 3;
  }
  span.lamp {
    stroke: none;
  }
  .says {
    flex: 1;
    min-width: 0;
  }
  h1 {
    font-size: var(--t-verdict);
    line-height: 1.15;
    letter-spacing: -0.025em;
    text-wrap: balance;
  }
  .says p {
    min-height: 1.5em;
    margin-top: 6px;
    color: var(--soft);
    font-size: var(--t-lead);
    line-height: 1.5;
  }
  b {
    color: var(--text);
    font-weight: 600;
  }
  .two {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 248px;
    gap: var(--s6);
  }
  .start {
    display: grid;
    gap: var(--s4);
    padding-top: var(--s4);
    border-top: 1px solid var(--line-soft);
  }
  .start li {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    justify-items: start;
    gap: var(--s2);
  }
  ol {
    padding-top: var(--s2);
  }
  ol li {
    position: relative;
    display: grid;
    grid-template-columns: 14px minmax(0, 1fr);
    gap: 2px 10px;
    padding-bottom: var(--s4);
    overflow-wrap: anywhere;
  }
  ol li > :global(svg) {
    margin-top: 4px;
  }
  /* colour is for what needs a look */
  ol li > :global(svg.ok) {
    color: var(--edge);
  }
  ol li:not(:last-child)::before {
    content: '';
    position: absolute;
    top: 20px;
    bottom: 0;
    left: 5.5px;
    width: 1px;
    background: var(--line);
  }
  .when {
    grid-column: 2;
    color: var(--soft);
    font-size: var(--t-small);
  }
  @media (max-width: 1180px) {
    .two {
      grid-template-columns: minmax(0, 1fr);
      gap: 0;
    }
  }
  @media (max-width: 760px) {
    .verdict {
      flex-wrap: wrap;
      gap: var(--s3);
    }
    .lamp {
      width: 34px;
      height: 34px;
    }
    .lamp :global(svg) {
      width: 34px;
      height: 34px;
    }
    h1 {
      font-size: 1.625rem;
    }
    .says {
      flex-basis: calc(100% - 60px);
    }
    .verdict > :global(:last-child) {
      margin-left: 46px;
    }
  }
</style>
