<!-- Lane - one machine of the timeline: a bar for each holder, and a strip with its bookings and the gaps that can be booked. -->
<script lang="ts">
  import { HOUR_MS, hourOf, periodOf, periodText, proposal, type Period } from '../lib/bookings'
  import { count, plural } from '../lib/format'
  import { careText, clock, cordonText, endOf, shareText, untilText } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import { careTone } from '../lib/status'
  import type { Lane } from '../lib/timeline'
  import Act from '../parts/Act.svelte'
  import Shape from '../parts/Shape.svelte'
  import { place } from './axis'
  import { freeText } from './words'

  interface Props {
    lane: Lane
    view: Period
    now: number
    /** The user looks for a machine for it. */
    period: Period | null
    isOutdated: boolean
    /** Without a period, it is for now. */
    onreserve: (lane: Lane, period: Period | null) => void
  }
  let { lane, view, now, period, isOutdated, onreserve }: Props = $props()

  const BARS = 4

  const machine = $derived(lane.machine)
  const holders = $derived(lane.holders.filter((vm) => (endOf(vm) ?? Infinity) > view.fromMs))
  const gaps = $derived(isOutdated || !live.has('launch') ? [] : lane.gaps)
  const free = $derived(isOutdated ? 'unknown' : freeText(lane, now))
  const spare = $derived(lane.hasFreeDevices && !isOutdated ? machine.devices.filter((share) => share.free > 0) : [])
  const details = $derived([machine.labels.join(' '), ...machine.devices.map(({ kind, total }) => `${total} × ${kind}`)].filter((one) => one).join(' · '))

  /** A key has no position, and takes the gap's start. Over days, a finger cannot point at less than an hour. */
  function book(event: MouseEvent, gap: Period): void {
    const box = (event.currentTarget as HTMLElement).parentElement?.getBoundingClientRect()
    const spanMs = view.toMs - view.fromMs
    const atMs = box === undefined || event.detail === 0 ? gap.fromMs : view.fromMs + ((event.clientX - box.left) / box.width) * spanMs
    onreserve(lane, proposal(gap, spanMs > 25 * HOUR_MS ? hourOf(atMs) : atMs))
  }
</script>

<tr data-machine={machine.name}>
  <td class="machine">
    <a class="name cut" href="/machine/{machine.name}" title={machine.name}>{machine.name}</a>
    <span class="muted small cut" title="{machine.address} {machine.region} {details}">{details}</span>
    {#if machine.teams.length > 0}<span class="small cut" data-teams>{machine.teams.length > 1 ? 'Teams' : 'Team'} {machine.teams.join(', ')}</span>{/if}
  </td>
  <td class="track">
    <div class="bars">
      {#if machine.state === 'cordoned'}<p class="small"><Shape tone="shut" size={12} /><span class="cut" title={cordonText(machine)}>{cordonText(machine)}</span></p>{/if}
      {#if machine.care !== null}<p class="care small" data-care><Shape tone={careTone(machine.care.state)} size={12} /><span>{careText(machine.care, now)}</span></p>{/if}
      {#each holders.slice(0, BARS) as vm (vm.id)}
        {const end = $derived(endOf(vm) ?? now)}
        <a class={['holder small', { own: vm.subject === live.who?.subject, upkeep: vm.terms?.maintenance, open: end > view.toMs }]} style:--to={place(view, end)} href="/vm/{vm.id}">
          <span class="cut"><b>{vm.subject}</b> {[untilText(vm, now), vm.name, vm.terms?.maintenance ? 'maintenance' : shareText(vm.terms)].filter((one) => one).join(' · ')}</span>
        </a>
      {/each}
      {#if holders.length > BARS}<p class="small"><a href="/machine/{machine.name}">and {count(holders.length - BARS)} more</a></p>{/if}
      {#if gaps.length + lane.bookings.length > 0}
        <div class="strip">
          {#each gaps as gap (gap.fromMs)}
            {const label = $derived(`Book ${machine.name} ${gap.toMs > view.toMs ? `from ${clock(gap.fromMs, now)}` : periodText(gap, now)}`)}
            <button class="small" style:--from={place(view, gap.fromMs)} style:--to={place(view, gap.toMs)} aria-label={label} title={label} onclick={(event) => book(event, gap)} data-gap></button>
          {/each}
          {#each lane.bookings as vm, i (vm.id)}
            {const times = $derived(periodOf(vm))}
            {const did = $derived(vm.terms?.maintenance ? 'plans a maintenance' : 'booked')}
            {const next = $derived(lane.bookings[i + 1])}
            <a class={['small', { own: vm.subject === live.who?.subject, upkeep: vm.terms?.maintenance }]} style:--from={place(view, times.fromMs)} style:--to={place(view, times.toMs)} style:--next={next === undefined ? 1 : place(view, periodOf(next).fromMs)} href="/vm/{vm.id}" title="{vm.subject} {did} {periodText(times, now)} · {vm.name}" data-booked>
              <span class="label"><span class="cut"><b>{vm.subject}</b> <span class={{ 'hidden-text': did === 'booked' }}>{did}</span> {periodText(times, Math.max(times.fromMs, view.fromMs))} · {vm.name}</span></span>
            </a>
          {/each}
        </div>
      {/if}
    </div>
  </td>
  <td class="free numbers" data-free>
    {#if period !== null && !isOutdated}
      {const endMs = $derived(lane.gaps.find((gap) => gap.fromMs <= period.fromMs && period.fromMs < gap.toMs)?.toMs ?? Infinity)}
      <span class="phone muted">Free</span> then{endMs < view.toMs ? `, until ${clock(endMs, period.fromMs)}` : ''}
    {:else}
      {#if lane.whyNot.length === 0 || spare.length > 0 || lane.freeFromMs > 0}<span class="phone muted">Free</span>{/if}
      {#if spare.length > 0}
        {spare.map((share) => `${share.free} of ${share.total} ${share.kind}`).join(', ')} now <span class="below muted small">all: {free}</span>
      {:else}{free}{/if}
      {#if lane.freeUntilMs > 0 && !isOutdated}<span class="below muted small">until {clock(lane.freeUntilMs, now)}</span>{/if}
    {/if}
    {#if lane.laterBookings > 0}<a class="below small" href="/machine/{machine.name}">{plural(lane.laterBookings, 'later booking')}</a>{/if}
  </td>
  <td class="right">
    {#if !['host', 'cordoned', 'team'].some((why) => lane.whyNot.includes(why))}
      {const verb = $derived(period === null ? 'Reserve' : 'Book')}
      <Act class="slim" denied={denial(live.who, 'launch')} onpress={() => onreserve(lane, period)} aria-label="{verb} {machine.name}">{verb}…</Act>
    {/if}
  </td>
</tr>

<style>
  tr td.machine,
  tr td.free {
    padding-block: 6px;
  }
  td.track {
    background: var(--calendar) content-box;
  }
  .bars {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 3px;
    padding-block: 6px;
  }
  .holder,
  .bars p {
    position: relative;
    display: flex;
    align-items: center;
    gap: 6px;
    min-height: 26px;
    padding-inline: var(--s2);
  }
  .holder,
  .strip a {
    --bar: var(--taken);
    color: var(--text);
    text-decoration: none;
  }
  .bars .own {
    --bar: var(--allocated);
  }
  .bars .upkeep {
    --bar: var(--warn);
  }
  .holder::before {
    content: '';
    position: absolute;
    inset: 0 auto 0 0;
    width: max(3px, 100% * var(--to));
  }
  .holder::before,
  .strip a {
    border-bottom: 3px solid var(--bar);
    border-radius: 3px 3px 0 0;
    background: color-mix(in srgb, var(--bar) 30%, var(--page));
  }
  .open::before {
    mask: linear-gradient(90deg, #000 85%, transparent);
  }
  .holder span {
    position: relative;
  }
  .holder:hover,
  .strip a:hover {
    text-decoration: underline;
  }
  .strip {
    position: relative;
    height: 28px;
    container-type: inline-size;
  }
  .strip > * {
    position: absolute;
    inset: 0 auto 0 calc(100% * var(--from));
    width: max(3px, 100% * (var(--to) - var(--from)) - 1px);
    padding: 0;
    line-height: 25px;
    text-align: left;
    white-space: nowrap;
  }
  /* It runs on to the next booking, because a bar of hours has no room for it. Presses go through it to the gap. */
  .label {
    position: absolute;
    left: 3px;
    width: calc(100cqw * (var(--next) - var(--from)) - 6px);
    pointer-events: none;
    container-type: inline-size;
  }
  /* Otherwise its text for screen readers is not cut, and widens the page beside the last booking. */
  .label > span {
    position: relative;
  }
  @container (max-width: 2rem) {
    .label > span {
      opacity: 0;
    }
  }
  .strip button {
    border: 1px dashed color-mix(in srgb, var(--edge) 60%, transparent);
    border-radius: var(--r-small);
    background: none;
    cursor: pointer;
  }
  .strip button:is(:hover, :focus-visible) {
    border-color: var(--link);
    background: color-mix(in srgb, var(--link) 10%, transparent);
  }
  .care {
    overflow-wrap: anywhere;
  }
  .below {
    display: block;
  }
  b {
    font-weight: 600;
  }
  .phone {
    display: none;
  }
  @media (max-width: 760px) {
    tr {
      display: grid;
      grid-template-columns: minmax(0, 1fr) auto auto;
      align-items: center;
      border-bottom: 1px solid var(--line-soft);
    }
    :global(table.rows) tr td {
      height: auto;
      border: 0;
    }
    :global(table.rows) tr td.track {
      order: 1;
      grid-column: 1 / -1;
      padding-right: 0;
    }
    .bars:not(:has(*)) {
      display: none;
    }
    .strip {
      height: 34px;
    }
    .strip > * {
      line-height: 31px;
    }
    .free {
      max-width: 10.5rem;
      text-align: right;
    }
    .phone {
      display: inline;
    }
  }
</style>
