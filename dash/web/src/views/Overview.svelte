<!--
  Overview - is all well? If not: what, why, and which button. Then what runs, what changed last, and
  the machines that carry it.
-->
<script lang="ts">
  import { type Component } from 'svelte'
  import { age, count, plural, stamp, word } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { lookAtRegion, NAMED_MAX } from '../lib/look.svelte'
  import { apps } from '../lib/apps.svelte'
  import { news } from '../lib/news'
  import { verdict } from '../lib/trouble'
  import { trouble } from '../lib/unwell.svelte'
  import { vms } from '../lib/vms.svelte'
  import Command from '../parts/Command.svelte'
  import Launch from '../parts/Launch.svelte'
  import Needs from '../parts/Needs.svelte'
  import Shape from '../parts/Shape.svelte'
  import Shelves from '../parts/Shelves.svelte'
  import VmTable from '../parts/VmTable.svelte'

  const ROWS = 7
  const NEWS = 7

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
    let room = false
    for (const region of live.regions) {
      cores += region.coresTotal
      coresFree += region.coresFree
      unreachable += region.unreachable
      cordoned += region.cordoned
      room ||= region.memoryFree > 0
    }
    const left = room ? 'with free capacity' : cordoned > 0 ? 'but full or cordoned' : 'but full'
    return { cores, coresFree, unreachable, left }
  })
  const runs = $derived(vms.all.filter((vm) => vm.state === 'started').length)
  /** The unwell first, then the newest. */
  const shown = $derived([...new Set([...trouble.vms.slice(0, ROWS), ...vms.all.slice(0, 2 * ROWS)])].slice(0, ROWS))
  const latest = $derived.by(() => {
    void vms.all
    return news(live.changes, live.members, (vm) => vms.get(vm)?.subject ?? '', NEWS, (name) => apps.all.some((app) => app.name === name))
  })
  const tone = $derived(live.link === 'live' ? (trouble.all[0]?.tone ?? 'ok') : 'warn')
  const mayRead = $derived(live.has('read'))
  /** A cluster that was just made. */
  const bare = $derived(live.link === 'live' && live.machines === 0 && trouble.all.length === 0)
  /** A launch in a terminal, where something can run. */
  const launch = $derived(
    `flyrpc launch --region ${word(live.members.find((one) => one.runs)?.region || (live.regions.find((one) => one.machines > 0)?.code ?? 'SIN'))} --memory 1 --cores 1`,
  )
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
            : verdict(trouble.all)}
    </h1>
    <p class="numbers">
      {#if bare}<b>{live.node.name}</b> is running, but the cluster has no machines for VMs.
      {:else if vms.loaded}<b>{runs === 0 ? 'No VM' : plural(runs, 'VM')}{vms.more ? ' and more' : ''}</b> {runs < 2 ? 'is' : 'are'} running{vms.unreachable.length > 0 ? ' in the reachable slices' : ''}.{/if}
      {#if live.machines > 0}
        <b>{sums.unreachable > 0 ? `${count(live.machines - sums.unreachable)} of ` : ''}{plural(live.machines, 'machine')}</b>
        {live.machines === 1 ? 'is' : 'are'} up, {sums.left}.
      {/if}
    </p>
  </div>
  {#if bare}<a class="button main" href="/machines?add=1">Add a machine…</a>{:else}<Launch />{/if}
</div>
<Needs all={trouble.all} />

{#if ready && !bare}
  <div class="two">
    <section class="sect" aria-labelledby="runs-title">
      <div class="bar"><h2 id="runs-title">VMs</h2>{#if vms.all.length > ROWS}<a href="/vms">All {count(vms.all.length)} VMs</a>{/if}</div>
      {#if !mayRead && live.who !== null}
        <p class="muted">This token lacks the scope "read": VMs are not shown.</p>
      {:else if vms.loaded && vms.all.length === 0}
        <ul class="start">
          <li><h3>No VMs yet. Serve a directory as a static site:</h3><Command text="{launch} --dir ." /></li>
          <li><h3>Or run a program:</h3><Command text="{launch} --port 8080 -- python3 -m http.server 8080" /></li>
          <li><h3>Or try the demo:</h3><a class="button" href="/useless">The useless machine</a></li>
        </ul>
      {:else}
        <VmTable vms={shown} none={vms.error === null ? 'Loading VMs…' : `The VMs could not be listed: ${vms.error.message}`} />
      {/if}
    </section>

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
      <span class="muted small numbers" data-cores-free={sums.coresFree}>{count(sums.coresFree)} of {count(sums.cores)} cores free</span>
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
  <p class="same">Command line: <code>flyrpc top</code>, <code>flyrpc list</code>, <code>flyrpc watch</code></p>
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
    grid-template-columns: minmax(0, 1fr) 288px;
    gap: var(--s7);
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
  .start li > :global(div) {
    width: 100%;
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
  @media (max-width: 1080px) {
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
