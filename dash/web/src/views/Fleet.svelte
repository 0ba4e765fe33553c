<!--
  Fleet - machines as dots, live, when they are too many for names. The canvases are src/core/paint.ts;
  this is what stands around them: tools, legend, the machine under the pointer or the cursor in exact
  numbers, the keyboard, words for a screen reader, and the same machines as a table.
-->
<script lang="ts">
  import { onMount, untrack } from 'svelte'
  import { stepFrom, type Step } from '../core/layout'
  import { FleetPainter } from '../core/paint'
  import { paletteOf } from '../core/palette'
  import { Rises } from '../core/rises'
  import { CELL_MACHINE, type Detail, type Region } from '../core/types'
  import { detailText, exceptText, isCordoned, isUnreachable, takenText } from '../core/words'
  import { fleet } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import Highlight from '../parts/Highlight.svelte'

  interface Props {
    /** Of the region that is shown alone. */
    region?: string
    /** Within another view: it does not take the wheel, and has no tools. */
    plain?: boolean
    /** Not empty: the table is open, and has the machines that match. */
    search?: string
  }
  const { region = '', plain = false, search = '' }: Props = $props()

  const SUMMARY_MS = 500
  const SPEAK_MS = 1000
  const ZOOM_STEP = 1.5
  const DRAG_PX = 4 // less is a click
  const LIT_MAX = 24 // at a time: a storm of launches must not cost frames
  const LIT_MS = 1600 // as --highlight
  const LIT_MIN_PX = 12

  let regions = $state.raw<readonly Region[]>([])
  let sums = $state.raw({ machines: 0, regions: 0, unreachable: 0, cordoned: 0, state: 'connecting' })
  let cursor = $state<number | null>(null)
  let selected = $state<number | null>(null)
  let hovered = $state.raw<{ index: number; x: number; y: number } | null>(null)
  let shown = $state.raw<Detail | null>(null)
  let shownCell = $state(0)
  let focused = $state(false)
  let zoomed = $state(false)
  let table = $derived(search !== '')
  let levels = $state.raw<readonly string[]>([])
  let cordonedColour = $state('')
  let spoken = $state('')
  let lit = $state.raw<readonly { x: number; y: number; side: number; sinceMs: number }[]>([])

  let stage: HTMLDivElement
  let base: HTMLCanvasElement
  let over: HTMLCanvasElement
  let tip: HTMLDivElement | undefined = $state()
  let painter: FleetPainter | undefined

  const only = $derived(
    region === '' ? null : (regions.find((r) => r.code === region)?.index ?? null),
  )
  // The machine that is told about: under the pointer, else under the cursor, else the selected one.
  const about = $derived(hovered?.index ?? (focused ? cursor : null) ?? selected)
  const placed = $derived(hovered !== null || (focused && cursor !== null))

  // The painter is made after these run first: what they depend on must be read all the same.
  $effect(() => {
    const region = only
    painter?.show(region)
  })
  $effect(() => {
    const marks = [selected, focused ? cursor : null] as const
    painter?.mark(...marks)
  })
  $effect(() => {
    fleet.look('fleet', about === null ? [] : [about])
    untrack(readAbout)
  })

  function readAbout(): void {
    shown = about === null ? null : (fleet.details.get(about) ?? null)
    shownCell = about === null ? 0 : (fleet.cells[about] ?? 0)
  }

  onMount(() => {
    let palette = paletteOf(stage)
    levels = palette.levels
    cordonedColour = palette.cordoned
    painter = new FleetPainter(fleet, base, over, palette, {
      now: () => performance.now(),
      frame: (run) => void requestAnimationFrame(run),
      after(ms, run) {
        const timer = setTimeout(run, ms)
        return () => clearTimeout(timer)
      },
      pixelRatio: () => window.devicePixelRatio || 1,
    })
    const live = painter
    live.laidOut = () => {
      zoomed = live.zoomed()
      hovered = null
      lit = []
      for (const index of [cursor, selected]) {
        if (index !== null && ((fleet.cells[index] ?? 0) & CELL_MACHINE) === 0) {
          // It is gone: the cursor stays nowhere rather than on another machine.
          cursor = cursor === index ? null : cursor
          selected = selected === index ? null : selected
        }
      }
    }
    const sized = new ResizeObserver(() => live.resize(stage.clientWidth, stage.clientHeight))
    sized.observe(stage)
    live.resize(stage.clientWidth, stage.clientHeight)
    live.show(only)
    live.start()
    summarise()
    const summary = setInterval(summarise, SUMMARY_MS)
    const rises = new Rises(fleet.cells)
    const unsubscribe = [
      fleet.subscribe(['cells'], () => light(live, rises.take(fleet.cells, fleet.dirty, LIT_MAX - lit.length))),
      fleet.subscribe(['details', 'cells'], readAbout),
      fleet.subscribe(['state', 'layout'], summarise),
    ]
    const themed = () => {
      palette = paletteOf(stage)
      levels = palette.levels
      cordonedColour = palette.cordoned
      live.setPalette(palette)
    }
    window.addEventListener('flylight:theme', themed)
    if (!plain) {
      stage.addEventListener('wheel', onwheel, { passive: false })
    }
    return () => {
      live.stop()
      sized.disconnect()
      clearInterval(summary)
      clearTimeout(speaking)
      for (const stop of unsubscribe) {
        stop()
      }
      window.removeEventListener('flylight:theme', themed)
      fleet.look('fleet', [])
    }
  })

  function light(on: FleetPainter, indices: readonly number[]): void {
    const side = Math.max(on.scale, LIT_MIN_PX)
    const points = indices.flatMap((index) => on.pointOf(index) ?? [])
    if (points.length > 0) {
      lit = [...lit, ...points.map(({ x, y }) => ({ x: x - side / 2, y: y - side / 2, side, sinceMs: performance.now() }))]
    }
  }

  function summarise(): void {
    if (lit.length > 0) {
      lit = lit.filter((one) => performance.now() - one.sinceMs < LIT_MS)
    }
    regions = fleet.regions
    let cordoned = 0
    let unreachable = 0
    let count = 0
    for (const r of fleet.regions) {
      cordoned += r.cordoned
      count += r.machines > 0 ? 1 : 0
      unreachable += r.unreachable
    }
    const next = { machines: fleet.machines, regions: count, unreachable, cordoned, state: fleet.state }
    const before = sums
    if (
      next.machines !== before.machines ||
      next.regions !== before.regions ||
      next.unreachable !== before.unreachable ||
      next.cordoned !== before.cordoned ||
      next.state !== before.state
    ) {
      sums = next
      if (next.state !== before.state || next.unreachable !== before.unreachable) {
        speak(summaryText())
      }
    }
  }

  function summaryText(): string {
    if (sums.state === 'connecting') {
      return 'Loading machines.'
    }
    const many = `${sums.machines.toLocaleString('en')} machines in ${sums.regions} regions`
    if (sums.state !== 'live') {
      return `${many}. Connection lost: this data may be out of date.`
    }
    return sums.unreachable === 0 ? `${many}, live.` : `${many}${exceptText(sums)}.`
  }

  /* --- words for a screen reader, at most one sentence a second: the latest --- */

  let speaking: ReturnType<typeof setTimeout> | undefined
  let waiting: string | null = null
  function speak(text: string): void {
    if (speaking !== undefined) {
      waiting = text
      return
    }
    spoken = text
    speaking = setTimeout(() => {
      speaking = undefined
      if (waiting !== null) {
        const next = waiting
        waiting = null
        speak(next)
      }
    }, SPEAK_MS)
  }

  // The cursor's machine is spoken when its numbers are there, once for each move.
  let spokenFor: number | null = null
  $effect(() => {
    const detail = shown
    if (focused && cursor !== null && detail?.index === cursor && spokenFor !== cursor) {
      spokenFor = cursor
      speak(`${detail.name}, ${codeOf(detail.region)}: ${detailText(detail)}`)
    }
  })

  function codeOf(index: number): string {
    return fleet.regions[index]?.code ?? '?'
  }
  /** Why what is told of a machine may be old; "": it is live. */
  function lateWord(index: number): string {
    return sums.state !== 'live' ? 'stale' : isUnreachable(fleet, index) ? 'unreachable' : ''
  }

  /* --- keyboard --- */

  const STEPS: Readonly<Record<string, Step>> = {
    ArrowLeft: 'left',
    ArrowRight: 'right',
    ArrowUp: 'up',
    ArrowDown: 'down',
    Home: 'first',
    End: 'last',
    PageDown: 'next',
    PageUp: 'previous',
  }

  function onkeydown(event: KeyboardEvent): void {
    if (painter === undefined || event.ctrlKey || event.altKey || event.metaKey) {
      return
    }
    const step = STEPS[event.key]
    if (step !== undefined) {
      hovered = null
      cursor = stepFrom(painter.layout, cursor ?? selected, step)
      if (cursor !== null) {
        painter.reveal(cursor)
      }
    } else if (event.key === 'Enter' || event.key === ' ') {
      selected = selected === cursor ? null : cursor
    } else if (event.key === '+' || event.key === '=') {
      zoom(ZOOM_STEP)
    } else if (event.key === '-') {
      zoom(1 / ZOOM_STEP)
    } else if (event.key === '0') {
      fit()
    } else if (event.key === 'Escape' && (selected !== null || zoomed)) {
      selected = null
      fit()
    } else {
      return
    }
    event.preventDefault()
  }

  /** About the cursor, else about the middle. */
  function zoom(factor: number): void {
    const at = (cursor === null ? null : painter?.pointOf(cursor)) ?? {
      x: stage.clientWidth / 2,
      y: stage.clientHeight / 2,
    }
    zoomAt(factor, at.x, at.y)
  }
  function zoomAt(factor: number, x: number, y: number): void {
    painter?.zoom(factor, x, y)
    zoomed = painter?.zoomed() ?? false
    hovered = null
  }
  function fit(): void {
    painter?.fit()
    zoomed = false
  }

  /* --- pointer: hover, click, drag, wheel, two fingers --- */

  const pointers = new Map<number, { x: number; y: number }>()
  let dragged = 0

  function pointOf(event: PointerEvent | WheelEvent): { x: number; y: number } {
    const box = stage.getBoundingClientRect()
    return { x: event.clientX - box.left, y: event.clientY - box.top }
  }

  function onwheel(event: WheelEvent): void {
    event.preventDefault()
    const { x, y } = pointOf(event)
    if (event.shiftKey) {
      painter?.pan(-event.deltaX, -event.deltaY)
      return
    }
    zoomAt(Math.exp(-event.deltaY * (event.ctrlKey ? 0.01 : 0.0022)), x, y)
  }

  function onpointerdown(event: PointerEvent): void {
    stage.setPointerCapture(event.pointerId)
    pointers.set(event.pointerId, pointOf(event))
    if (pointers.size === 1) {
      dragged = 0
    }
  }

  function onpointermove(event: PointerEvent): void {
    const at = pointOf(event)
    const before = pointers.get(event.pointerId)
    if (before === undefined) {
      const index = painter?.hit(at.x, at.y) ?? null
      hovered = index === null ? null : { index, ...at }
      return
    }
    const other = [...pointers].find(([id]) => id !== event.pointerId)?.[1]
    if (other !== undefined) {
      const was = Math.hypot(before.x - other.x, before.y - other.y)
      const is = Math.hypot(at.x - other.x, at.y - other.y)
      if (was > 0 && is > 0) {
        zoomAt(is / was, (at.x + other.x) / 2, (at.y + other.y) / 2)
      }
      dragged = Infinity
    } else {
      dragged += Math.hypot(at.x - before.x, at.y - before.y)
      if (dragged > DRAG_PX) {
        hovered = null
        painter?.pan(at.x - before.x, at.y - before.y)
      }
    }
    pointers.set(event.pointerId, at)
  }

  function onpointerup(event: PointerEvent): void {
    const at = pointOf(event)
    if (!pointers.delete(event.pointerId) || dragged > DRAG_PX || event.type === 'pointercancel') {
      return
    }
    const index = painter?.hit(at.x, at.y) ?? null
    if (index !== null) {
      selected = selected === index ? null : index
      cursor = index
      return
    }
    const of = painter?.regionAt(at.x, at.y) ?? null
    if (of !== null && only === null) {
      route.go(`/machines?region=${codeOf(of)}`)
    }
  }

  // The tooltip stays on the stage, beside what it tells about.
  $effect(() => {
    if (tip === undefined || about === null || !placed) {
      return
    }
    const at = hovered ?? painter?.pointOf(about)
    if (at === null || at === undefined) {
      return
    }
    const width = tip.offsetWidth
    const height = tip.offsetHeight
    void shown
    const x = at.x + 16 + width > stage.clientWidth ? at.x - width - 12 : at.x + 16
    const y = Math.min(at.y + 16, stage.clientHeight - height - 4)
    tip.style.transform = `translate(${Math.max(4, Math.round(x))}px, ${Math.max(4, Math.round(y))}px)`
  })
</script>

{#if !plain}
  <div class="tools" role="group" aria-label="Machine view controls">
    <button class="button slim" onclick={() => zoom(ZOOM_STEP)} aria-label="Zoom in" title="Zoom in (+)" data-repeats>+</button>
    <button
      class="button slim"
      onclick={() => zoom(1 / ZOOM_STEP)}
      aria-label="Zoom out"
      title="Zoom out (−)"
      data-repeats
      disabled={!zoomed}>−</button
    >
    <button class="button slim" onclick={fit} disabled={!zoomed} title="Show all machines (0)">Fit</button>
    <button class="button slim" aria-pressed={table} onclick={() => (table = !table)}>Table</button>
  </div>
{/if}

<div class={['work', { split: table, plain }]}>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex, a11y_no_noninteractive_element_interactions -->
  <div
    class={['stage', { zoomed }]}
    bind:this={stage}
    role="application"
    aria-label="Machine grid"
    aria-describedby="fleet-keys"
    tabindex="0"
    data-cursor={cursor ?? ''}
    data-selected={selected ?? ''}
    {onkeydown}
    {onpointerdown}
    {onpointermove}
    {onpointerup}
    onpointercancel={onpointerup}
    onpointerleave={() => (hovered = null)}
    onfocus={() => (focused = true)}
    onblur={() => (focused = false)}
  >
    <canvas class="base" bind:this={base} aria-hidden="true"></canvas>
    <canvas class="over" bind:this={over} aria-hidden="true"></canvas>
    {#each lit as one (one)}
      <div class="lit" style:left="{one.x}px" style:top="{one.y}px" style:width="{one.side}px" style:height="{one.side}px"><Highlight cause="launch" /></div>
    {/each}
    {#if sums.state !== 'connecting' && sums.machines === 0}
      <p class="none">No machines yet.</p>
    {/if}
    {#if about !== null && placed}
      <div class="tip" bind:this={tip} aria-hidden="true">
        {#if shown !== null && shown.index === about}
          <strong>{shown.name}</strong>
          <span>{codeOf(shown.region)} · slice {shown.slice}</span>
          <span>{detailText(shown)}</span>
          {#if lateWord(about) !== ''}<span class="late">{lateWord(about)}: showing the last known state</span>{/if}
        {:else}
          <strong>machine {about}</strong>
          <span>{takenText(shownCell)}{isCordoned(shownCell) ? ', cordoned' : ''}</span>
        {/if}
      </div>
    {/if}
  </div>
  {#if table}
    <div class="side">{#await import('./Table.svelte') then { default: Table }}<Table {fleet} {only} query={search} {selected} onselect={(index) => {
      selected = index
      if (index !== null) {
        cursor = index
        painter?.reveal(index)
      }
    }} />{:catch}<p class="muted">The table could not be loaded. Reload the page.</p>{/await}</div>
  {/if}
</div>

<div class="foot">
  <div class="legend" role="img" aria-label="Colours: from unused to full. Cordoned machines are struck through, and unreachable machines are hatched.">
    <span>free</span>
    <span class="ramp">
      {#each levels as colour, i (i)}<i style:background={colour}></i>{/each}
    </span>
    <span>full</span>
    <span class="kind"><i class="swatch cordoned" style:background={cordonedColour}></i>cordoned</span>
    <span class="kind"><i class="swatch hatch"></i>unreachable</span>
  </div>
  <p class="chosen">
    {#if selected !== null && shown !== null && shown.index === selected}
      <a class="name" href="/machine/{shown.name}">{shown.name}</a> in {codeOf(shown.region)}: {detailText(shown)}
    {:else if !plain}
      <span class="quiet" aria-hidden="true"
        >Arrows: move. Home, End: first or last in region. Page Up, Page Down: change region. Enter: select.
        + − 0: zoom.</span
      >
    {/if}
  </p>
</div>
<p class="spoken" id="fleet-keys">
  Arrow keys move between machines. Home and End go to a region's first and last machine. Page Up and Page Down
    change the region. Enter selects. Plus, minus and zero zoom. The Table button lists the same machines.
</p>
<p class="spoken" aria-live="polite">{spoken}</p>

<style>
  .late {
    color: var(--warn);
  }
  .quiet {
    color: var(--soft);
  }
  .tools {
    display: flex;
    gap: var(--s1);
    justify-content: flex-end;
    margin-bottom: var(--s3);
  }
  .tools [aria-pressed='true'] {
    border-color: var(--press);
    background: var(--press);
    color: var(--on-press);
  }
  .work {
    display: flex;
    gap: var(--s4);
    height: max(24rem, calc(100dvh - 17rem));
  }
  .work.plain {
    height: 15rem;
  }
  .stage {
    position: relative;
    flex: 1 1 0;
    min-width: 0;
    overflow: hidden;
    /* Until it is larger than its stage one finger scrolls the page; two are ours. */
    touch-action: pan-x pan-y;
    contain: strict;
    cursor: crosshair;
  }
  .lit {
    position: absolute;
    pointer-events: none;
  }
  .stage.zoomed {
    touch-action: none;
  }
  .stage:focus-visible {
    outline: 2px solid var(--link);
    outline-offset: 4px;
  }
  canvas {
    position: absolute;
    left: 0;
    top: 0;
    transform-origin: 0 0;
  }
  .base {
    image-rendering: pixelated;
  }
  .over {
    pointer-events: none;
  }
  .none {
    position: absolute;
    inset: 40% 0 auto;
    margin: 0;
    text-align: center;
    color: var(--soft);
  }
  .tip {
    position: absolute;
    left: 0;
    top: 0;
    z-index: 2;
    display: flex;
    flex-direction: column;
    max-width: min(27rem, calc(100% - 8px));
    padding: 0.45rem 0.65rem;
    font-size: 0.85rem;
    color: var(--text);
    background: var(--raised);
    border: 1px solid var(--edge);
    border-radius: 8px;
    pointer-events: none;
    font-variant-numeric: tabular-nums;
  }
  .tip span:not(.late) {
    color: var(--soft);
  }
  .side {
    display: flex;
    flex: 0 1 max(35rem, 64%);
    min-width: 0;
  }
  .foot {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.3rem 2rem;
    min-height: 1.9rem;
    margin-top: 0.6rem;
    font-size: 0.85rem;
  }
  .legend {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.4rem;
    color: var(--soft);
  }
  .ramp {
    display: flex;
    width: 9rem;
    height: 0.8rem;
    border-radius: 3px;
    overflow: hidden;
  }
  .ramp i {
    flex: 1;
  }
  .kind {
    display: flex;
    align-items: center;
    gap: 0.4rem;
  }
  .kind:not(:last-child) {
    margin-inline: 0.6rem;
  }
  .swatch {
    width: 0.95rem;
    height: 0.8rem;
    border-radius: 3px;
  }
  .swatch.cordoned {
    background-image: linear-gradient(
      to top right,
      transparent 42%,
      var(--page) 42%,
      var(--page) 58%,
      transparent 58%
    ) !important;
  }
  .swatch.hatch {
    border: 1px solid var(--soft);
    background: repeating-linear-gradient(45deg, transparent 0 3px, var(--soft) 3px 4.5px);
  }
  .chosen {
    flex: 1 1 20rem;
    margin: 0;
    font-variant-numeric: tabular-nums;
  }
  .spoken {
    position: absolute;
    width: 1px;
    height: 1px;
    margin: -1px;
    overflow: hidden;
    clip-path: inset(50%);
    white-space: nowrap;
  }
  @media (max-width: 860px) {
    .ramp {
      width: 5rem;
    }
    .work,
    .work.plain {
      height: 40rem; /* 100,000 dots with the names of their regions */
    }
    .work.split {
      flex-direction: column;
      height: auto;
    }
    .split .stage {
      flex: 0 0 20rem;
    }
    .side {
      flex: 0 0 24rem;
    }
    .chosen .quiet {
      display: none;
    }
  }
</style>
