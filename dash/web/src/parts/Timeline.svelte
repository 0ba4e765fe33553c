<!-- Timeline - a lane for each machine, below an axis of days and hours that stays in view. -->
<script lang="ts">
  import type { Period } from '../lib/bookings'
  import { dayClock, weekday } from '../lib/format'
  import type { Lane as Row, Timeline } from '../lib/timeline'
  import { daysOf, hoursOf, place } from '../plan/axis'
  import Lane from '../plan/Lane.svelte'

  interface Props {
    timeline: Timeline
    stepHours: number
    now: number
    isOutdated: boolean
    onreserve: (lane: Row, period: Period | null) => void
    /** The user wants to see this day alone. */
    onday: (midnightMs: number) => void
  }
  let { timeline, stepHours, now, isOutdated, onreserve, onday }: Props = $props()

  /** Beyond this many days, only Mondays have room for a name. */
  const NAMED_MAX = 10
  /** About a screen's worth of lanes. The others follow once these are painted. */
  const FIRST = 12

  const view = $derived(timeline.question.view)
  const period = $derived(timeline.question.period)
  const days = $derived(daysOf(view))
  const hours = $derived(hoursOf(view, stepHours))
  const dayOfWeek = ({ fromMs }: Period): number => new Date(fromMs).getDay()
  const named = $derived(days.length > NAMED_MAX ? days.filter((day, i) => i === 0 || dayOfWeek(day) === 1) : days)

  const choice = $derived([timeline.question.search, timeline.question.show, period?.fromMs, period?.toMs].join())
  let painted = $state<string>()
  $effect(() => {
    const shown = choice
    const frame = window.requestAnimationFrame(() => window.setTimeout(() => (painted = shown)))
    return () => window.cancelAnimationFrame(frame)
  })
  const lanes = $derived(painted === choice ? timeline.lanes : timeline.lanes.slice(0, FIRST))

  function band(colour: string, from: string, to: string): string {
    return `linear-gradient(90deg, transparent ${from}, ${colour} ${from} ${to}, transparent ${to})`
  }
  const at = (ms: number): string => `${(100 * place(view, ms)).toFixed(3)}%`
  const line = (colour: string, ms: number): string => band(colour, at(ms), `calc(${at(ms)} + 1px)`)
  /** One background for all lanes, instead of elements in each. */
  const calendar = $derived(
    [
      ...named.map((day) => line('var(--line)', day.fromMs)),
      ...hours.map((ms) => line('var(--line-soft)', ms)),
      ...(period === null ? [] : [band('var(--press-wash)', at(period.fromMs), at(period.toMs))]),
      ...days.filter((day) => dayOfWeek(day) % 6 === 0).map((day) => band('var(--hover)', at(day.fromMs), at(day.toMs))),
    ].join(' content-box, '),
  )
</script>

<table class="rows" style:--calendar={calendar} data-timeline>
  <thead>
    <tr>
      <th scope="col" class="machine">Machine</th>
      <th scope="col" class="track">
        <span class="hidden-text">Holders and bookings</span>
        <div class="days numbers" data-days>
          {#each named as { fromMs }, i (fromMs)}
            {const [date, month] = $derived(dayClock(fromMs).split(' '))}
            <div style:--from={place(view, fromMs)} style:--to={place(view, named[i + 1]?.fromMs ?? view.toMs)}>
              <button class="day" title="Show only this day" onclick={() => onday(fromMs)}>{weekday(fromMs)} {date} <span class="month">{month}</span></button>
            </div>
          {/each}
        </div>
        {#if stepHours > 0}
          <div class="hours numbers" aria-hidden="true" data-hours>
            {#each hours.filter((ms) => place(view, ms) < 0.9) as ms (ms)}<span style:--from={place(view, ms)}>{dayClock(ms).slice(-5)}</span>{/each}
          </div>
        {/if}
      </th>
      <th scope="col" class="free">Free</th>
      <th scope="col" class="act"><span class="hidden-text">Reserve</span></th>
    </tr>
  </thead>
  <tbody>
    {#each lanes as lane (lane.machine.index)}<Lane {lane} {view} {now} {period} {isOutdated} {onreserve} />{/each}
  </tbody>
</table>

<style>
  table {
    table-layout: fixed;
  }
  thead {
    position: sticky;
    top: var(--notices, 0);
    z-index: 2;
    background: var(--page);
    box-shadow: 0 1px var(--line);
  }
  table.rows th {
    padding-top: var(--s2);
    border: 0;
  }
  th.machine {
    width: 18%;
  }
  th.free {
    width: 10rem;
  }
  th.act {
    width: 6.25rem;
  }
  .days,
  .hours {
    position: relative;
    height: 1.25rem;
  }
  .days > div,
  .hours > span {
    position: absolute;
    left: calc(100% * var(--from));
    padding-left: 4px;
    border-left: 1px solid var(--line);
  }
  .days > div {
    width: calc(100% * (var(--to) - var(--from)));
    height: 100%;
    overflow: hidden;
    color: var(--text);
    font-weight: 600;
    container-type: inline-size;
  }
  .day {
    padding: 0;
    border: 0;
    outline-offset: -2px;
    background: none;
    cursor: pointer;
  }
  .day:hover {
    color: var(--link);
  }
  .hours {
    font-size: var(--t-tiny);
  }
  @container (max-width: 4.75rem) {
    .month {
      display: none;
    }
  }
  @container (max-width: 3.4rem) {
    .day {
      font-size: var(--t-tiny);
      font-weight: 400;
      letter-spacing: -0.03em;
    }
  }
  @container (max-width: 2.3rem) {
    .day {
      display: none;
    }
  }
  @media (max-width: 760px) {
    table,
    thead,
    thead tr,
    tbody,
    th.track {
      display: block;
    }
    th:not(.track) {
      display: none;
    }
    table.rows th.track {
      padding-right: 0;
    }
  }
</style>
