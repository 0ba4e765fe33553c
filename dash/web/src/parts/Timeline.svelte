<!-- Timeline - a row for each machine, with a bar from now to the end of each of its allocations, its bookings, and the gaps that can be booked. -->
<script lang="ts">
  import { gapsOf, periodText, proposal, type Gap } from '../lib/bookings'
  import { count, plural } from '../lib/format'
  import { careText, clock, cordonText, endOf, shareText, untilText } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import { careTone } from '../lib/status'
  import { freeAt, freeDevices, isEmpty, ticks, type Lane } from '../lib/timeline'
  import Act from './Act.svelte'
  import Shape from './Shape.svelte'

  interface Props {
    lanes: readonly Lane[]
    spanMs: number
    stepMs: number
    onreserve: (lane: Lane) => void
    /** Absent: the page does not know all bookings, or the user may make none. */
    onbook?: ((lane: Lane, period: Gap) => void) | undefined
  }
  let { lanes, spanMs, stepMs, onreserve, onbook }: Props = $props()

  const BARS = 4
  const MINUTE_MS = 60_000
  const DAY_MS = 86_400_000
  /** The bars move too slowly for a redraw each second. */
  const now = $derived(Math.floor(live.now / MINUTE_MS) * MINUTE_MS)
  const part = (ms: number): number => Math.max(0.005, Math.min(1, (ms - now) / spanMs))
  /** Without those that would run into "now" or over the edge. */
  const marks = $derived(ticks(now, spanMs, stepMs).filter((ms) => part(ms) > 0.12 && part(ms) < 0.92))
  const markText = (ms: number): string => (stepMs >= DAY_MS ? clock(ms, 0).slice(0, -6) : clock(ms, ms))

  const CLOSED = ['unreachable', 'cordoned', 'cleaning', 'down']

  const BOOKING_MS = 4 * 60 * MINUTE_MS
  const from = (ms: number): number => Math.max(0, Math.min(0.995, (ms - now) / spanMs))

  function gapsIn({ machine, holders, bookings = [], unsure }: Lane): Gap[] {
    const isOpen = onbook !== undefined && !unsure && !machine.isHost && !['unreachable', 'cordoned'].includes(machine.state)
    return isOpen ? gapsOf(bookings, freeAt(holders) ?? Infinity, machine.cleanMs, now + MINUTE_MS).filter((gap) => from(gap.fromMs) < 0.97) : []
  }

  /** A key has no position, and takes the gap's start. */
  function book(event: MouseEvent, lane: Lane, gap: Gap): void {
    const box = (event.currentTarget as HTMLElement).parentElement?.getBoundingClientRect()
    const atMs = box === undefined || event.detail === 0 ? gap.fromMs : now + ((event.clientX - box.left) / box.width) * spanMs
    onbook?.(lane, proposal(gap, atMs, BOOKING_MS))
  }

  /** When the whole machine is free. */
  function freeText(lane: Lane): string {
    const { machine, holders, unsure } = lane
    const at = freeAt(holders)
    if (CLOSED.includes(machine.state)) {
      return machine.state
    }
    if (unsure || at === null) {
      return 'unknown'
    }
    if (at === 0) {
      const next = lane.bookings?.[0]
      return !isEmpty(lane) ? 'after cleaning' : next === undefined ? 'now' : `until ${clock(Math.max(now, next.startsMs - machine.cleanMs), now)}`
    }
    return at === Infinity ? 'when released' : clock(at, now)
  }
</script>

<table class="rows" data-timeline>
  <thead>
    <tr>
      <th scope="col" class="machine">Machine</th>
      <th scope="col" class="track">
        <span class="hidden-text">Holders</span>
        <div class="axis numbers" aria-hidden="true">
          now
          {#each marks as ms (ms)}<span style:--at={part(ms)}>{markText(ms)}</span>{/each}
        </div>
      </th>
      <th scope="col" class="free">Free</th>
      <th scope="col" class="act"><span class="hidden-text">Reserve</span></th>
    </tr>
  </thead>
  <tbody>
    {#each lanes as lane (lane.machine.index)}
      {@const { machine, holders, bookings = [] } = lane}
      {@const gaps = gapsIn(lane)}
      {@const free = freeText(lane)}
      {@const spare = isEmpty(lane) ? [] : freeDevices(lane)}
      {@const details = [...machine.labels, ...machine.devices.map(({ kind, total }) => `${total} × ${kind}`)].join(' ')}
      <tr data-machine={machine.name}>
        <td class="machine">
          <a class="name cut" href="/machine/{machine.name}" title={machine.name}>{machine.name}</a>
          <span class="muted small cut" title="{machine.address} {machine.region} {details}">{details}</span>
        </td>
        <td class="track">
          <div class="bars">
            {#each marks as ms (ms)}<i style:--at={part(ms)}></i>{/each}
            {#if machine.state === 'cordoned'}<p class="shut small"><Shape tone="shut" size={12} /><span class="cut" title={cordonText(machine)}>{cordonText(machine)}</span></p>{/if}
            {#if machine.care !== null}<p class="care small" data-care><Shape tone={careTone(machine.care.state)} size={12} /><span>{careText(machine.care, now)}</span></p>{/if}
            {#each holders.slice(0, BARS) as vm (vm.id)}
              {@const end = endOf(vm) ?? now}
              <a class="small" class:own={vm.subject === live.who?.subject} class:open={end > now + spanMs} style:--part={part(end)} href="/vm/{vm.id}">
                <span class="cut"><b>{vm.subject}</b> {[untilText(vm, now), vm.name, shareText(vm.terms)].filter((one) => one).join(' · ')}</span>
              </a>
            {/each}
            {#if holders.length > BARS}<p class="muted small">and {count(holders.length - BARS)} more</p>{/if}
            {#each bookings.slice(0, BARS) as booking (booking.id)}
              <a class="booked small" class:own={booking.subject === live.who?.subject} class:open={booking.endsMs > now + spanMs && booking.startsMs < now + spanMs} style:--from={from(booking.startsMs)} style:--part={part(booking.endsMs)} href="/vm/{booking.id}" data-booked>
                <span class="cut"><b>{booking.subject}</b> booked {periodText(booking.startsMs, booking.endsMs, now)}</span>
              </a>
            {/each}
            {#if bookings.length > BARS}<p class="muted small">and {plural(bookings.length - BARS, 'later booking')}</p>{/if}
            {#if gaps.length > 0}
              <div class="gaps">
                {#each gaps as gap (gap.fromMs)}
                  {@const label = `Book ${machine.name} ${periodText(gap.fromMs, gap.toMs, now)}`}
                  <button class="small" style:--from={from(gap.fromMs)} style:--part={part(gap.toMs)} aria-label={label} title={label} onclick={(event) => book(event, lane, gap)} data-gap><span aria-hidden="true">Book</span></button>
                {/each}
              </div>
            {/if}
          </div>
        </td>
        <td class="free numbers" data-free>
          {#if free !== machine.state}<span class="phone muted">Free:</span>{/if}
          {#if spare.length > 0}
            {spare.map((share) => `${share.free} of ${share.total} ${share.kind}`).join(', ')} now <span class="all muted small">all: {free}</span>
          {:else}{free}{/if}
        </td>
        <td class="act right">
          {#if !machine.isHost && machine.state !== 'cordoned'}
            <Act class="slim" denied={denial(live.who, 'launch')} onpress={() => onreserve(lane)} aria-label="Reserve {machine.name}">Reserve…</Act>
          {/if}
        </td>
      </tr>
    {/each}
  </tbody>
</table>

<style>
  table {
    table-layout: fixed;
  }
  th.machine {
    width: 22%;
  }
  th.free {
    width: 9rem;
  }
  th.act {
    width: 6.25rem;
  }
  .rows td.machine {
    padding-block: 6px;
  }
  .axis,
  .bars {
    position: relative;
  }
  .axis span,
  i {
    position: absolute;
    left: calc(100% * var(--at));
  }
  .axis span {
    transform: translateX(-50%);
  }
  .bars {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: center;
    gap: 3px;
    min-height: var(--row);
    padding-block: 6px;
    border-left: 1px solid var(--edge);
  }
  i {
    top: 0;
    bottom: 0;
    border-left: 1px solid var(--line-soft);
  }
  .bars a,
  .bars p {
    position: relative;
    display: flex;
    align-items: center;
    gap: 6px;
    min-height: 26px;
    padding-inline: var(--s2);
  }
  .bars a {
    --bar: var(--taken);
    color: var(--text);
    text-decoration: none;
  }
  .bars a.own {
    --bar: var(--allocated);
  }
  .bars a::before {
    content: '';
    position: absolute;
    inset: 0 auto 0 0;
    width: calc(100% * var(--part));
    border-bottom: 3px solid var(--bar);
    border-radius: 0 var(--r-small) 0 0;
    background: color-mix(in srgb, var(--bar) 24%, transparent);
  }
  .bars a.booked::before {
    left: calc(100% * var(--from));
    width: max(3px, 100% * (var(--part) - var(--from)));
    border-bottom-style: dashed;
    border-radius: var(--r-small) var(--r-small) 0 0;
  }
  /* The text begins at its bar, as far as the row has room. */
  .bars a.booked::after {
    content: '';
    order: -1;
    flex: 0 9999 calc(100% * var(--from));
  }
  .gaps {
    position: relative;
    height: 24px;
  }
  .gaps button {
    position: absolute;
    inset: 0 auto 0 calc(100% * var(--from));
    width: calc(100% * (var(--part) - var(--from)));
    padding: 0;
    overflow: hidden;
    border: 1px dashed var(--edge);
    border-radius: var(--r-small);
    background: none;
    color: var(--soft);
    text-align: left;
    cursor: pointer;
    container-type: inline-size;
  }
  .gaps span {
    padding-inline: var(--s2);
  }
  @container (max-width: 3rem) {
    .gaps span {
      display: none;
    }
  }
  .gaps button:hover {
    border-color: var(--link);
    background: var(--hover);
    color: var(--text);
  }
  .bars a.open::before {
    mask: linear-gradient(90deg, #000 85%, transparent);
  }
  .bars a span {
    position: relative;
  }
  .bars a:hover {
    text-decoration: underline;
  }
  .care {
    overflow-wrap: anywhere;
    white-space: normal;
  }
  .rows td.free {
    white-space: normal;
  }
  .all {
    display: block;
  }
  b {
    font-weight: 600;
  }
  .phone {
    display: none;
  }
  @media (max-width: 760px) {
    table,
    thead,
    tbody {
      display: block;
    }
    tr {
      display: grid;
      grid-template-columns: minmax(0, 1fr) auto auto;
      align-items: center;
      border-bottom: 1px solid var(--line-soft);
    }
    .rows tr td,
    .rows tr th {
      height: auto;
      border: 0;
    }
    th:not(.track) {
      display: none;
    }
    .rows tr .track {
      order: 1;
      grid-column: 1 / -1;
      padding-right: 0;
    }
    .bars {
      min-height: 0;
      padding-top: 0;
    }
    .bars:not(:has(a, p)) {
      display: none;
    }
    .rows td.free {
      max-width: 10.5rem;
      text-align: right;
    }
    .phone {
      display: inline;
    }
  }
</style>
