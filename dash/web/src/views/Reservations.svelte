<!-- Reservations - the user's own reservations, the line of waiters, and the timeline of all machines. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte'
  import { listBookings, type Booking } from '../lib/bookings'
  import { count, someAre } from '../lib/format'
  import { endOf } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { searchMachines, type Found } from '../lib/machines'
  import { poll } from '../lib/poll'
  import { refusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import { freeAt, freeDevices, holdersByMachine, isEmpty, spanFor, SPANS, type Lane } from '../lib/timeline'
  import { trouble } from '../lib/unwell.svelte'
  import { vms } from '../lib/vms.svelte'
  import Act from '../parts/Act.svelte'
  import Needs from '../parts/Needs.svelte'
  import OwnReservations from '../parts/OwnReservations.svelte'
  import Reserve from '../parts/Reserve.svelte'
  import Timeline from '../parts/Timeline.svelte'
  import Waiters from '../parts/Waiters.svelte'

  const ROWS = 100
  const MACHINES_MAX = 20000
  /** As many as a launch may name. */
  const CANDIDATES_MAX = 8
  const CALM_MS = 250
  const RETRY_MS = 3000
  const AGAIN_MS = 15_000

  let reserve: Reserve
  let rows = $state(ROWS)
  let found = $state.raw<(Found & { q: string }) | null>(null)
  let error = $state('')

  const q = $derived(route.get('q').trim())
  const show = $derived(route.get('show'))
  const unreachable = $derived(live.regions.reduce((sum, region) => sum + region.unreachable, 0))
  /** Machines whose rows say more about a change of their VMs than its event does. A search may be for an owner. */
  const telling = $derived(new Set(found?.rows.filter((row) => row.devices.length > 0 || row.cleans).map((row) => row.name)))
  const vmChange = $derived.by(() => {
    const latest = live.changes.find((change) => telling.has(change.machine) || (q !== '' && found?.where === ''))
    return latest && `${latest.slice}:${latest.seq}`
  })
  const hosts = $derived(live.members.filter((member) => member.runs).length)
  const mayRead = $derived(live.has('read'))

  // One request at a time, so that a stream of changes neither piles requests up nor starves the list.
  let timer = 0
  let busy = false
  let stale = false
  let closed = false
  function readSoon(afterMs: number): void {
    stale = true
    if (!busy && !closed) {
      window.clearTimeout(timer)
      busy = afterMs <= CALM_MS
      timer = window.setTimeout(() => void read(), afterMs)
    }
  }
  async function read(): Promise<void> {
    busy = true
    stale = false
    const asked = q
    try {
      const answer = await searchMachines(asked, '', MACHINES_MAX)
      const order = new Intl.Collator('en', { numeric: true })
      answer.rows.sort((a, b) => order.compare(a.name, b.name))
      found = { ...answer, q: asked }
      error = ''
    } catch (thrown) {
      found = found?.q === asked ? found : null
      error = refusalText(thrown)
    }
    busy = false
    readSoon(stale ? CALM_MS : error === '' ? AGAIN_MS : RETRY_MS)
  }
  $effect(() => {
    void [q, live.layout, live.machineChange, live.link, unreachable, vmChange, hosts]
    if (mayRead) {
      untrack(() => readSoon(found === null ? 0 : CALM_MS))
    }
  })
  $effect(() => () => {
    closed = true
    window.clearTimeout(timer)
  })

  // A repeated extension by the same time has no event of its own.
  onMount(() =>
    poll(() => {
      if (vms.loaded) {
        vms.refresh(CALM_MS)
      }
      return Promise.resolve(2 * AGAIN_MS)
    }),
  )

  let booked = $state.raw<{ bookings: readonly Booking[]; isComplete: boolean } | null>(null)
  const bookingChange = $derived.by(() => {
    const latest = live.changes.find(({ type, vm }) => type === 'vm_booked' || type === 'vm_unbooked' || untrack(() => booked?.bookings.some(({ id }) => id === vm)))
    return latest && `${latest.slice}:${latest.seq}`
  })
  $effect(() => {
    void [bookingChange, reserving.bookings]
    let isCurrent = mayRead && live.link === 'live'
    const read = async (): Promise<number> => {
      const answer = await listBookings().catch(() => ({ bookings: booked?.bookings ?? [], isComplete: false }))
      booked = isCurrent ? answer : booked
      return answer.isComplete ? 2 * AGAIN_MS : RETRY_MS
    }
    const stop = isCurrent ? untrack(() => poll(read)) : undefined
    return () => {
      isCurrent = false
      stop?.()
    }
  })
  const calendars = $derived.by(() => {
    const byMachine: Record<string, Booking[] | undefined> = Object.create(null) as Record<string, Booking[]>
    for (const booking of booked?.bookings.filter((one) => !one.missed) ?? []) {
      ;(byMachine[booking.machine] ??= []).push(booking)
    }
    return byMachine
  })

  const isOutdated = $derived(live.link !== 'live' || error !== '')
  const holders = $derived(holdersByMachine(vms.all))
  const lanes = $derived(
    (found?.rows ?? []).flatMap((machine): Lane[] => {
      const there = holders.get(machine.name) ?? []
      const unsure = isOutdated || (machine.inUse && (!vms.loaded || vms.more || vms.unreachable.includes(machine.slice)))
      return machine.isHost && there.length === 0 ? [] : [{ machine, holders: there, bookings: calendars[machine.name] ?? [], unsure }]
    }),
  )
  const isFree = (lane: Lane): boolean => isEmpty(lane) || freeDevices(lane).length > 0
  const free = $derived(lanes.filter(isFree))
  const empty = $derived(free.filter(isEmpty))
  const matching = $derived(show === 'free' ? free : show === 'taken' ? lanes.filter((lane) => !isFree(lane)) : [...lanes.filter((lane) => !isEmpty(lane)), ...empty.filter((lane) => lane.bookings?.length), ...empty.filter((lane) => !lane.bookings?.length)])
  const sums = $derived.by(() => {
    const partly = free.length - empty.length
    return `${someAre(empty.length, lanes.length, 'machine')} free${partly > 0 ? `, and ${count(partly)} ${partly === 1 ? 'has' : 'have'} free devices` : ''}`
  })
  const shown = $derived(matching.slice(0, rows))
  const fitting = $derived(spanFor(shown.flatMap((lane) => [...lane.holders.map((vm) => endOf(vm) ?? Infinity), ...(lane.bookings ?? []).map((one) => one.endsMs)]), untrack(() => live.now)))
  const span = $derived(SPANS.find((one) => one.title === route.get('span')) ?? SPANS[fitting])

  /** Conditions say what a search means for any number of machines. Other words are followed by the machines that are free first. */
  async function reserveAny(): Promise<void> {
    if (q !== '' && found?.q !== q) {
      found = await searchMachines(q, '', MACHINES_MAX).then((answer) => ({ ...answer, q }), () => found)
    }
    if (q === '' || found?.where !== '') {
      reserve.open({ where: q === '' ? '' : (found?.where ?? '') })
      return
    }
    const wait = (lane: Lane): number => (['free', 'full'].includes(lane.machine.state) ? Math.min(freeAt(lane.holders) ?? Infinity, Number.MAX_SAFE_INTEGER) : Number.MAX_VALUE)
    const best = lanes.filter((lane) => !lane.machine.isHost).sort((a, b) => wait(a) - wait(b))
    reserve.open(best.length === 0 ? {} : { search: q, machines: best.slice(0, CANDIDATES_MAX).map((lane) => lane.machine.name) })
  }

  /** Beside other holders, only a share can be had at once. */
  function reserveLane(lane: Lane): void {
    const spare = isEmpty(lane) ? undefined : freeDevices(lane)[0]
    reserve.open({ machines: [lane.machine.name], devices: spare === undefined ? '' : `${spare.kind}=1` })
  }
</script>

<div class="head">
  <h1 tabindex="-1">Reservations</h1>
  <p class="muted numbers" data-sums>{#if lanes.length > 0 && !isOutdated}{sums}{/if}</p>
  <div class="tools">
    <Act class="main" denied={denial(live.who, 'launch')} onpress={() => void reserveAny()} data-reserve-any>Reserve a machine…</Act>
  </div>
</div>

{#if live.who !== null && !mayRead}
  <p class="note warn">This token lacks the scope "read": reservations cannot be listed.</p>
{:else}
  <Needs all={trouble.all.filter((one) => one.view === 'machines' || one.view === 'members')} />
  <OwnReservations bookings={booked?.bookings ?? []} none="You have none. A reservation keeps a machine, or a part of one, for you until it ends." />
  {#if mayRead}<Waiters />{/if}
  <section class="sect" aria-labelledby="timeline-title">
    <div class="bar">
      <h2 id="timeline-title">Timeline</h2>
      <div class="filters end">
        <input class="field" type="search" placeholder="Name, owner, gpu=a100  /" aria-label="Find a machine" autocomplete="off" data-filter value={route.get('q')} oninput={(event) => route.set('q', event.currentTarget.value)} />
        <select class="field" aria-label="Which machines" value={show} onchange={(event) => route.set('show', event.currentTarget.value)}>
          <option value="">All machines</option><option value="free">Free</option><option value="taken">Not free</option>
        </select>
        <select class="field" aria-label="Time span" value={span?.title} onchange={(event) => route.set('span', event.currentTarget.value)}>
          {#each SPANS as one (one.ms)}<option>{one.title}</option>{/each}
        </select>
      </div>
    </div>
    {#if error !== '' && live.link === 'live'}<p class="note bad" role="alert">The machines could not be listed: {error}</p>{/if}
    {#if vms.error !== null}<p class="note bad">The reservations could not be listed: {vms.error.message}</p>{/if}
    {#if booked?.isComplete === false && !isOutdated && vms.unreachable.length === 0}<p class="note warn">Some bookings could not be listed.</p>{/if}
    {#if vms.more || found?.more}<p class="note warn">The cluster has more {found?.more ? 'machines' : 'VMs'} than this page loads, so the timeline is incomplete.</p>{/if}
    {#if shown.length > 0 && span !== undefined}
      <Timeline lanes={shown} spanMs={span.ms} stepMs={span.stepMs} onreserve={reserveLane} onbook={booked?.isComplete && live.has('launch') ? (lane, period) => reserve.open({ machines: [lane.machine.name], period }) : undefined} />
    {:else if found === null}
      {#if error === ''}<p class="muted" role="status">Loading the machines…</p>{/if}
    {:else if q !== '' || show !== ''}
      <p class="muted">No machine matches.</p>
    {:else}
      <p class="muted">The cluster has no listed machines. An admin uploads the machines file on the page <a href="/machines">Machines</a>.</p>
    {/if}
    {#if matching.length > shown.length}
      <p class="more">
        <button class="button slim" onclick={() => (rows += ROWS)}>Show more</button>
        <span class="muted numbers">{count(shown.length)} of {count(matching.length)}</span>
      </p>
    {/if}
  </section>
{/if}
<p class="same">Command line: <code>flyrpc reserve</code>, <code>flyrpc extend</code>, <code>flyrpc list</code>, <code>flyrpc list --waiting</code></p>
<Reserve bind:this={reserve} />

<style>
  .sect,
  :global([data-own]) + :global([data-line]) {
    margin-top: var(--s6);
  }
  .filters {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
    margin-bottom: var(--s2);
  }
  .filters input {
    width: 15rem;
  }
  .more {
    display: flex;
    align-items: center;
    gap: var(--s3);
    margin-top: var(--s3);
  }
  @media (max-width: 760px) {
    .filters,
    .filters input {
      width: 100%;
    }
    .filters select {
      flex: 1;
    }
  }
</style>
