<!--
  TimeChart - one metric over time, with marks. It is also a slider: the pointer or the arrow keys choose a time, and a
  click, a drag or Enter selects it.
-->
<script lang="ts">
  import { dayClock, plural } from '../lib/format'
  import { ceiling, pathOf, peak, type Mark, type Values } from '../lib/metrics'

  interface Props {
    title: string
    /** Shown while no time is chosen. */
    summary: string
    values: Values
    /** A second, dashed line. */
    second?: { readonly name: string; readonly values: Values }
    format: (value: number) => string
    /** The axis reaches at least this high. */
    least: number
    /** Ends the axis, unless a value exceeds it. */
    limit?: number
    bad?: boolean
    fromMs: number
    stepMs: number
    marks: readonly Mark[]
    /** The index that all charts point at. -1: none. */
    cursor: number
    onselect: (sinceMs: number, untilMs: number) => void
  }
  let { title, summary, values, second, format, least, limit = 0, bad = false, fromMs, stepMs, marks, cursor = $bindable(), onselect }: Props = $props()

  /** A label needs this share of the width. */
  const LABEL_SHARE = 0.1
  const MARGIN_MS = 10_000
  const size = $derived(values.length)
  const all = $derived([...values, ...(second?.values ?? [])])
  const top = $derived(limit > 0 && (all[peak(all)] ?? 0) <= limit ? limit : ceiling(all, least))
  const share = (ms: number): number => Math.min(1, Math.max(0, (ms - fromMs) / (size * stepMs)))
  const indexOf = (ms: number): number => Math.min(size - 1, Math.floor(share(ms) * size))
  /** Newer labels win where two would overlap. */
  const labelled = $derived(
    marks
      .filter((mark) => mark.kind === 'deploy')
      .sort((a, b) => b.time_ms - a.time_ms)
      .reduce<Mark[]>((kept, mark) => (kept.every((other) => share(other.time_ms) - share(mark.time_ms) > LABEL_SHARE) ? [...kept, mark] : kept), []),
  )
  let anchor = $state(-1)

  function valueAt(i: number): string {
    const [value, other] = [values[i] ?? null, second?.values[i] ?? null]
    return value === null ? 'not measured' : format(value) + (other === null ? '' : `, ${second?.name} ${format(other)}`)
  }
  function textAt(i: number): string {
    const events = marks.filter((mark) => indexOf(mark.time_ms) === i).map((mark) => (mark.kind === 'restart' ? plural(mark.count, 'restart') : mark.text))
    return [dayClock(fromMs + i * stepMs, stepMs < 60_000), valueAt(i), ...events].join(', ')
  }
  function pointAt(event: PointerEvent & { currentTarget: HTMLElement }): void {
    const box = event.currentTarget.getBoundingClientRect()
    cursor = Math.min(size - 1, Math.max(0, Math.floor((size * (event.clientX - box.left)) / box.width)))
  }
  /** A counter is read after the requests that it counts, so the period has a margin on each side. */
  function select(from: number, to: number): void {
    anchor = -1
    onselect(fromMs + Math.min(from, to) * stepMs - MARGIN_MS, fromMs + (Math.max(from, to) + 1) * stepMs + MARGIN_MS)
  }
  function onkeydown(event: KeyboardEvent): void {
    const at = cursor < 0 ? size - 1 : cursor
    const leap = Math.ceil(size / 10)
    const moves: Record<string, number> = { ArrowLeft: at - 1, ArrowDown: at - 1, ArrowRight: at + 1, ArrowUp: at + 1, PageDown: at - leap, PageUp: at + leap, Home: 0, End: size - 1 }
    const to = moves[event.key]
    if (to !== undefined && !event.altKey) {
      anchor = !event.shiftKey ? -1 : anchor < 0 ? at : anchor
      cursor = Math.min(size - 1, Math.max(0, to))
      event.preventDefault()
    } else if (event.key === 'Enter') {
      select(anchor < 0 ? at : anchor, at)
      event.preventDefault()
    }
  }
</script>

<figure data-chart={title.toLowerCase()}>
  <figcaption>
    <h3>{title}</h3>
    <span class="muted small numbers cut" data-reading>{cursor < 0 ? summary : valueAt(cursor)}</span>
  </figcaption>
  <div class="frame muted numbers">
    <div
      class="plot"
      role="slider"
      tabindex="0"
      aria-label="{title}: {summary}. Enter shows the log of the chosen time"
      aria-valuemin="0"
      aria-valuemax={size - 1}
      aria-valuenow={cursor < 0 ? size - 1 : cursor}
      aria-valuetext={textAt(cursor < 0 ? size - 1 : cursor)}
      {onkeydown}
      onfocus={() => (cursor = cursor >= 0 ? cursor : (values[peak(values)] ?? 0) > 0 ? peak(values) : size - 1)}
      onblur={() => (cursor = anchor = -1)}
      onpointermove={pointAt}
      onpointerleave={() => (cursor = -1)}
      onpointercancel={() => (cursor = anchor = -1)}
      onpointerdown={(event) => {
        if (event.button === 0) {
          pointAt(event)
          anchor = cursor
          event.currentTarget.setPointerCapture(event.pointerId)
        }
      }}
      onpointerup={(event) => {
        if (anchor >= 0) {
          pointAt(event)
          select(anchor, cursor)
        }
      }}
    >
      <svg viewBox="0 0 {size} 100" preserveAspectRatio="none" aria-hidden="true">
        {#if anchor >= 0 && cursor >= 0}
          <rect x={Math.min(anchor, cursor)} width={Math.abs(anchor - cursor) + 1} height="100" />
        {/if}
        <path class="grid" d="M0 0H{size}M0 50H{size}M0 100H{size}" />
        {#each marks as mark, i (i)}
          <path class={mark.kind} data-mark={mark.kind} d="M{share(mark.time_ms) * size} {mark.kind === 'restart' ? 88 : 0}V100" />
        {/each}
        {#if second !== undefined}<path class="line second" d={pathOf(second.values, top)} />{/if}
        <path class={['line', { bad }]} d={pathOf(values, top)} />
        {#if cursor >= 0}<path class="cursor" d="M{cursor + 0.5} 0V100" />{/if}
      </svg>
      {#if peak(all) < 0}<span class="empty">{summary}</span>{/if}
      {#each labelled as mark (mark.time_ms)}
        <span class="label" style:right="{100 * (1 - Math.max(LABEL_SHARE, share(mark.time_ms)))}%">v{mark.release}</span>
      {/each}
    </div>
    <span class="top" aria-hidden="true">{format(top)}</span><span class="zero" aria-hidden="true">0</span>
    <span class="axis" aria-hidden="true">
      {#if cursor < 0}<span>{dayClock(fromMs)}</span><span>now</span>{:else}<span class="cut at">{textAt(cursor).replace(`, ${valueAt(cursor)}`, '')}</span>{/if}
    </span>
  </div>
</figure>

<style>
  figure {
    min-width: 0;
  }
  figcaption {
    display: flex;
    align-items: baseline;
    justify-content: space-between;
    gap: var(--s3);
    padding-bottom: var(--s3);
  }
  .frame {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 3.6rem;
    gap: var(--s1) var(--s2);
    font-size: var(--t-tiny);
  }
  .plot {
    position: relative;
    grid-row: span 2;
    height: 9rem;
    cursor: crosshair;
    touch-action: pan-y;
    user-select: none;
  }
  svg {
    display: block;
    width: 100%;
    height: 100%;
    overflow: visible;
  }
  rect {
    fill: var(--press);
    opacity: 0.22;
  }
  path {
    fill: none;
    vector-effect: non-scaling-stroke;
  }
  .grid {
    stroke: var(--line);
  }
  .line {
    stroke: var(--series-1);
    stroke-width: 1.75;
    stroke-linejoin: round;
    stroke-linecap: round;
  }
  .second {
    stroke: var(--series-2);
    stroke-width: 1.25;
    stroke-dasharray: 3 4;
  }
  .bad {
    stroke: var(--bad);
  }
  .deploy {
    stroke: var(--edge);
    stroke-dasharray: 2 3;
  }
  .failed {
    stroke: var(--bad);
    stroke-dasharray: 6 3;
  }
  .restart {
    stroke: var(--warn);
    stroke-width: 2.5;
  }
  .cursor {
    stroke: var(--text);
  }
  .label {
    position: absolute;
    top: 2px;
    margin-right: 4px;
    line-height: 1;
  }
  .empty {
    position: absolute;
    top: 50%;
    left: 50%;
    padding: 0 var(--s2);
    background: var(--page);
    translate: -50% -50%;
  }
  .top {
    margin-top: -0.7em;
    white-space: nowrap;
  }
  .zero {
    align-self: end;
    margin-bottom: -0.7em;
  }
  .axis {
    display: flex;
    justify-content: space-between;
    margin-top: 2px;
  }
  .at {
    color: var(--text);
  }
</style>
