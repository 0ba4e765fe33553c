<!-- Reservations - the user's own reservations, the line of waiters, and the timeline of all machines. -->
<script lang="ts">
  import { emptyText } from '../lib/absent'
  import { timesOf, type Period } from '../lib/bookings'
  import { follow } from '../plan/follow.svelte'
  import { count, someAre } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import { readTimeline, type Lane, type Question } from '../lib/timeline'
  import { trouble } from '../lib/unwell.svelte'
  import Absent from '../parts/Absent.svelte'
  import Act from '../parts/Act.svelte'
  import Needs from '../parts/Needs.svelte'
  import OwnReservations from '../parts/OwnReservations.svelte'
  import Reserve from '../parts/Reserve.svelte'
  import Timeline from '../parts/Timeline.svelte'
  import Waiters from '../parts/Waiters.svelte'
  import { addHours, DAY, midnightOf, spanFor, SPANS, turned } from '../plan/axis'
  import Finder from '../plan/Finder.svelte'

  const ROWS = 40
  const ROWS_MAX = 1000
  const MINUTE_MS = 60_000
  const ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll('_', ' ')

  let reserve: Reserve
  let limit = $state(ROWS)

  // The address has instants, so that a link means the same in every zone.
  const timeOf = (name: string): number => Date.parse(route.get(name)) || 0
  const search = $derived(route.get('q').trim())
  const show = $derived(route.get('show'))
  const fromMs = $derived(timeOf('from'))
  const startsMs = $derived(timeOf('starts_at'))
  const endsMs = $derived(timeOf('ends_at'))
  const period = $derived(startsMs > 0 && endsMs > startsMs ? { fromMs: startsMs, toMs: endsMs } : null)
  const span = $derived(SPANS.find((one) => one.title === route.get('span')) ?? spanFor(period))
  /** The bars move too slowly for a redraw each second. */
  const now = $derived(Math.floor(live.now / MINUTE_MS) * MINUTE_MS)
  const viewMs = $derived(Math.max(fromMs || (period === null ? 0 : midnightOf(period.fromMs)), now))
  const view = $derived({ fromMs: viewMs, toMs: addHours(viewMs, span.hours) })
  const question = $derived<Question>({ search, show: period === null ? show : '', limit, view, period })

  const followed = follow(() => question, readTimeline)
  const timeline = $derived(followed.value)
  const isOutdated = $derived(live.link !== 'live' || followed.error !== '')
  const sums = $derived.by(() => {
    const { free = 0, machines = 0, withFreeDevices: partly = 0 } = timeline ?? {}
    return machines === 0 || isOutdated || period !== null ? '' : `${someAre(free, machines, 'machine')} free${partly > 0 ? `, and ${count(partly)} ${partly === 1 ? 'has' : 'have'} free devices` : ''}`
  })

  function choose(chosen: Period | null): void {
    const times = chosen === null ? { starts_at: '', ends_at: '' } : { ...timesOf(chosen), from: '', span: '' }
    Object.entries(times).forEach(([name, value]) => route.set(name, value))
    limit = ROWS
  }
  function begin(ms: number): void {
    route.set('from', ms <= now && period === null ? '' : new Date(ms).toISOString())
  }
  function showDay(midnightMs: number): void {
    route.set('span', DAY.title)
    begin(midnightMs)
  }

  /** Conditions say what a search means for any number of machines. Other words are looked up when the user confirms. */
  async function reserveAny(when: Period | null): Promise<void> {
    const found = timeline?.question.search === search ? timeline : await readTimeline(question).catch(() => null)
    const where = found?.where ?? ''
    reserve.open({ ...(search === '' || where !== '' ? { where } : { search }), ...(when && { period: when }) })
  }

  /** Beside other holders, only a share can be had at once. */
  function reserveLane({ machine, hasFreeDevices }: Lane, when: Period | null): void {
    const spare = hasFreeDevices ? machine.devices.find((share) => share.free > 0) : undefined
    reserve.open({ machine: machine.name, ...(when === null ? { devices: spare === undefined ? '' : `${spare.kind}=1` } : { period: when }) })
  }
</script>

<div class="head">
  <h1 tabindex="-1">Reservations</h1>
  <p class="muted numbers" data-sums>{sums}</p>
  <div class="tools">
    <Act class="main" denied={denial(live.who, 'launch')} onpress={() => reserveAny(period)} data-reserve-any>{period === null ? 'Reserve' : 'Book'} a machine…</Act>
  </div>
</div>

{#if live.who !== null && !live.has('read')}
  <p class="note warn">This token lacks the scope "read": reservations cannot be listed.</p>
{:else}
  <Needs all={trouble.all.filter((one) => one.view === 'machines' || one.view === 'members')} />
  <OwnReservations none="You have none. A reservation keeps a machine, or a part of one, for you until it ends." />
  <Waiters />
  <section class="sect" aria-labelledby="timeline-title">
    <div class="bar">
      <h2 id="timeline-title">Timeline</h2>
      <span class="muted small" data-zone>Times are in {ZONE}. Press a free time to book it.</span>
    </div>
    <Finder {period} answer={timeline?.question.period === period && !isOutdated ? timeline : null} onchoose={choose} onbook={() => reserveAny(period)} />
    <div class="filters">
      <input class="field" type="search" placeholder="Name, owner, gpu=a100  /" aria-label="Find a machine" autocomplete="off" data-filter value={route.get('q')} oninput={(event) => route.set('q', event.currentTarget.value)} />
      {#if period === null}
        <select class="field" aria-label="Which machines" value={show} onchange={(event) => route.set('show', event.currentTarget.value)}>
          <option value="">All machines</option><option value="free">Free now</option><option value="taken">Not free now</option>
        </select>
      {/if}
      <div class="paging">
        <button class="button" aria-label="Earlier" disabled={view.fromMs <= now} onclick={() => begin(turned(view, span, -1))} data-repeats>‹</button>
        <button class="button" disabled={view.fromMs <= now} onclick={() => begin(now)}>Now</button>
        <button class="button" aria-label="Later" onclick={() => begin(turned(view, span, 1))} data-repeats>›</button>
        <select class="field" aria-label="Time span" value={span.title} onchange={(event) => route.set('span', event.currentTarget.value)}>
          {#each SPANS as { title } (title)}<option>{title}</option>{/each}
        </select>
      </div>
    </div>
    {#if followed.error !== '' && live.link === 'live'}<p class="note bad" role="alert">The machines could not be listed: {followed.error}</p>{/if}
    <Absent nodes={timeline?.absent ?? []} what="machines, reservations and bookings" />
    {#if timeline === null}
      {#if followed.error === ''}<p class="muted" role="status">Loading the machines…</p>{/if}
    {:else if timeline.lanes.length > 0}
      <Timeline {timeline} stepHours={span.stepHours} {now} {isOutdated} onreserve={reserveLane} onday={showDay} />
      {#if timeline.matching > timeline.lanes.length}
        <p class="more">
          {#if limit < ROWS_MAX}<button class="button slim" onclick={() => (limit = Math.min(2 * limit, ROWS_MAX))}>Show more</button>{/if}
          <span class="muted numbers">{count(timeline.lanes.length)} of {count(timeline.matching)}. A search narrows them.</span>
        </p>
      {/if}
    {:else if timeline.machines > 0 || timeline.question.search !== '' || timeline.absent.length > 0}
      <p class="muted">{emptyText(timeline.absent, 'No machine matches.')}</p>
    {:else}
      <p class="muted">The cluster has no listed machines. An admin uploads the machines file on the page <a href="/machines">Machines</a>.</p>
    {/if}
  </section>
{/if}
<p class="same">Command line: <code>flyrpc reserve</code>, <code>flyrpc candidates --at</code>, <code>flyrpc list --booked</code>, <code>flyrpc list --waiting</code></p>
<Reserve bind:this={reserve} />

<style>
  .sect,
  :global([data-own]) + :global([data-line]) {
    margin-top: var(--s6);
  }
  .filters,
  .paging {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
  }
  .filters {
    margin-bottom: var(--s2);
  }
  .filters input {
    width: 15rem;
  }
  .paging {
    margin-left: auto;
  }
  .more {
    display: flex;
    align-items: center;
    gap: var(--s3);
    margin-top: var(--s3);
  }
  @media (max-width: 760px) {
    .filters input,
    .paging select {
      flex: 1 1 8rem;
    }
    .paging {
      width: 100%;
    }
  }
</style>
