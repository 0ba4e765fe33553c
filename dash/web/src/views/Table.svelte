<!--
  Table - the same machines as rows, for eyes and screen readers alike. Only what is in view is in the
  page, and its rows are never made anew: a slot keeps its element and is given another machine when
  it scrolls out. The order stands still under the reader: numbers change in place, and who is where
  changes when asked for, or when machines came or went.
-->
<script lang="ts">
  import { onMount, untrack } from 'svelte'
  import {
    EVERY,
    offsetAt,
    pickMachines,
    scrollHeight,
    topFor,
    type Pick,
    type SortKey,
  } from '../core/pick'
  import { CELL_LEVEL, type Detail, type Fleet } from '../core/types'
  import { bytesText, isCordoned, isTended, isUnreachable, takenPercent } from '../core/words'
  import { reasonOf } from '../lib/api'
  import { LabelCache } from '../lib/label-cache'
  import { live } from '../lib/live.svelte'
  import { takenOf } from '../lib/look.svelte'
  import { searchMachines } from '../lib/machines'
  import Bar from '../parts/Bar.svelte'

  interface Props {
    fleet: Fleet
    /** Index of the region that is shown alone; null: all. */
    only: number | null
    /** A search, as the server reads it. Empty: all machines. */
    query: string
    selected: number | null
    onselect: (index: number | null) => void
  }
  const { fleet, only, query, selected, onselect }: Props = $props()

  const ROW_PX = 30
  const OVERSCAN = 4
  const SLOTS_MAX = 60
  const NUMBERS_MS = 100
  const MEMBERSHIP_MS = 1000
  const SEARCH_MS = 200
  const SEARCH_MAX = 10_000
  const HIGH_LEVEL = 26 // about 85 % taken

  interface Row {
    readonly index: number
    readonly cell: number
    readonly region: number
    readonly detail: Detail | null
    /** What it is instead of how much is taken: "stale", "unreachable", "cordoned", "cleaning" or "down"; "": none. */
    readonly word: string
    /** Null: they are not loaded yet. */
    readonly labels: string | null
  }

  let sort = $state<SortKey>('index')
  let down = $state(false)
  let taken = $state<'any' | 'free' | 'high' | 'full'>('any')
  let cordoned = $state(false)
  let among = $state.raw<readonly number[] | null>(null)
  let searchNote = $state('')
  let picked = $state.raw<Uint32Array>(new Uint32Array(0))
  let top = $state(0)
  let windowPx = $state(400)
  let at = $state(0) // the row that the keyboard is at
  let rows = $state.raw<readonly (Row | null)[]>([])
  let scroller: HTMLDivElement
  const id = $props.id()

  const total = $derived(picked.length)
  const slots = $derived(Math.min(Math.ceil(windowPx / ROW_PX) + 2 * OVERSCAN, SLOTS_MAX))
  const offset = $derived(offsetAt(top, total, ROW_PX, windowPx))
  const first = $derived(
    Math.max(0, Math.min(Math.floor(offset / ROW_PX) - OVERSCAN, total - slots)),
  )
  // Where row 0 would be: rows stand at their distance from it, which is small enough to be exact.
  const origin = $derived(top - offset)

  const pick = $derived<Pick>({
    ...EVERY,
    region: only,
    cordoned,
    open: taken === 'free' || taken === 'full',
    levelMin: taken === 'high' ? HIGH_LEVEL : taken === 'full' ? CELL_LEVEL : 0,
    levelMax: taken === 'free' ? 0 : CELL_LEVEL,
    sort,
    down,
    among,
  })

  $effect(() => {
    void pick
    untrack(() => {
      picked = pickMachines(fleet, pick)
      at = 0
      toRow(0)
    })
  })
  $effect(() => {
    void first
    void slots
    void picked
    untrack(refresh)
  })

  function repick(): void {
    const keep = picked[at]
    picked = pickMachines(fleet, pick)
    const now = keep === undefined ? -1 : picked.indexOf(keep)
    at = Math.max(0, Math.min(now >= 0 ? now : at, picked.length - 1))
  }

  /** Row of a slot: each row that stays in view keeps its slot. */
  function rowOf(slot: number): number {
    return first + ((((slot - first) % slots) + slots) % slots)
  }

  function wordOf(index: number, cell: number): string {
    if (fleet.state !== 'live') {
      return 'stale'
    }
    const state = fleet.details.get(index)?.state ?? ''
    return isUnreachable(fleet, index) ? 'unreachable' : isCordoned(cell) ? 'cordoned' : isTended(state) ? state : ''
  }

  let closed = false
  const labelCache = new LabelCache(() => closed || refresh())
  $effect(() => {
    void live.machineChange
    labelCache.expire()
    untrack(refresh)
  })

  let looked = ''
  function refresh(): void {
    const next: (Row | null)[] = []
    const look: number[] = []
    for (let slot = 0; slot < slots; slot++) {
      const index = picked[rowOf(slot)]
      if (index === undefined) {
        next.push(null)
        continue
      }
      look.push(index)
      const before = rows[slot]
      const cell = fleet.cells[index] ?? 0
      const region = fleet.regionOf[index] ?? 255
      const detail = fleet.details.get(index) ?? null
      const word = wordOf(index, cell)
      const labels = labelCache.get(index)
      const same =
        before?.index === index &&
        before.cell === cell &&
        before.region === region &&
        before.detail === detail &&
        before.word === word &&
        before.labels === labels
      next.push(same ? before : { index, cell, region, detail, word, labels })
    }
    rows = next
    const key = look.join()
    if (key !== looked) {
      looked = key
      fleet.look('table', look)
    }
  }

  onMount(() => {
    let due: ReturnType<typeof setTimeout> | undefined
    let membership: ReturnType<typeof setTimeout> | undefined
    const stops = [
      fleet.subscribe(['cells', 'details', 'regions', 'state'], () => {
        due ??= setTimeout(() => {
          due = undefined
          refresh()
        }, NUMBERS_MS)
      }),
      fleet.subscribe(['layout'], () => {
        membership ??= setTimeout(() => {
          membership = undefined
          repick()
        }, MEMBERSHIP_MS)
      }),
    ]
    const sized = new ResizeObserver(() => (windowPx = Math.max(ROW_PX, scroller.clientHeight - ROW_PX)))
    sized.observe(scroller)
    return () => {
      closed = true
      clearTimeout(due)
      clearTimeout(membership)
      sized.disconnect()
      for (const stop of stops) {
        stop()
      }
      fleet.look('table', [])
    }
  })

  /* --- search: the dash knows the names and labels --- */

  let searches = 0
  $effect(() => {
    const [text, code] = [query, only === null ? '' : (fleet.regions[only]?.code ?? '')]
    const life = ++searches
    if (text === '') {
      among = null
      searchNote = ''
      return undefined
    }
    const timer = setTimeout(() => void search(text, code, life), SEARCH_MS)
    return () => clearTimeout(timer)
  })

  async function search(text: string, code: string, life: number): Promise<void> {
    const found = await searchMachines(text, code, SEARCH_MAX).catch(reasonOf)
    if (life === searches) {
      among = typeof found === 'string' ? [] : found.rows.map((row) => row.index)
      searchNote = typeof found === 'string' ? `(the search has failed: ${found})` : found.more ? `(the first ${numbers(SEARCH_MAX)} matches)` : ''
    }
  }

  /* --- rows and keys --- */

  function sortBy(key: SortKey): void {
    if (sort === key && key !== 'index') {
      down = !down
    } else {
      sort = key
      down = key === 'level'
    }
  }
  function ariaSort(key: SortKey): 'ascending' | 'descending' | 'none' {
    return sort !== key ? 'none' : down ? 'descending' : 'ascending'
  }

  function toRow(row: number): void {
    if (scroller === undefined) {
      return
    }
    const y = row * ROW_PX
    const seen = offsetAt(scroller.scrollTop, total, ROW_PX, windowPx)
    if (y < seen) {
      scroller.scrollTop = topFor(y, total, ROW_PX, windowPx)
    } else if (y + ROW_PX > seen + windowPx) {
      scroller.scrollTop = topFor(y + ROW_PX - windowPx, total, ROW_PX, windowPx)
    }
    top = scroller.scrollTop
  }

  function onkeydown(event: KeyboardEvent): void {
    const page = Math.max(1, Math.floor(windowPx / ROW_PX) - 1)
    const moves: Readonly<Record<string, number>> = {
      ArrowDown: at + 1,
      ArrowUp: at - 1,
      PageDown: at + page,
      PageUp: at - page,
      Home: 0,
      End: total - 1,
    }
    const to = moves[event.key]
    if (to !== undefined && !event.ctrlKey && !event.altKey && !event.metaKey) {
      at = Math.max(0, Math.min(to, total - 1))
      toRow(at)
    } else if (event.key === 'Enter' || event.key === ' ') {
      choose(picked[at])
    } else {
      return
    }
    event.preventDefault()
  }

  function choose(index: number | undefined): void {
    if (index !== undefined) {
      onselect(index === selected ? null : index)
    }
  }

  function numbers(n: number): string {
    return n.toLocaleString('en')
  }
  /** As wide as `width` digits, whatever it says: text that grows to the left would move. */
  function padded(n: number, width: number): string {
    return numbers(n).padStart(width, '\u2007')
  }
  const slotOfCursor = $derived(at >= first && at < first + slots ? at % slots : null)
</script>

<section class="table" aria-label="Machines as a table">
  <div class="tools">
    <select bind:value={taken} aria-label="Filter by allocation">
      <option value="any">any allocation</option>
      <option value="free">unused</option>
      <option value="high">over 85 %</option>
      <option value="full">no free core, memory or device</option>
    </select>
    <label><input type="checkbox" bind:checked={cordoned} /> cordoned</label>
    <button type="button" onclick={repick} title="Sort and filter with current values">Refresh</button>
    <span class="quiet found" role="status">{numbers(total)} {total === 1 ? 'machine' : 'machines'} {searchNote}</span>
  </div>
  <div
    class="grid"
    role="grid"
    aria-label="Machines"
    aria-rowcount={total + 1}
    aria-colcount="6"
    aria-activedescendant={slotOfCursor === null ? undefined : `${id}-${slotOfCursor}`}
    tabindex="0"
    bind:this={scroller}
    onscroll={() => (top = scroller.scrollTop)}
    data-first={first}
    {onkeydown}
  >
    <div class="row header" role="row" aria-rowindex="1">
      <span role="columnheader" aria-sort={ariaSort('index')}>
        <button type="button" tabindex="-1" onclick={() => sortBy('index')}>Name</button>
      </span>
      <span role="columnheader" aria-sort={ariaSort('region')}>
        <button type="button" tabindex="-1" onclick={() => sortBy('region')}
          >Region{sort === 'region' ? (down ? ' ↓' : ' ↑') : ''}</button
        >
      </span>
      <span role="columnheader" aria-sort={ariaSort('level')}>
        <button type="button" tabindex="-1" onclick={() => sortBy('level')}
          >Allocated{sort === 'level' ? (down ? ' ↓' : ' ↑') : ''}</button
        >
      </span>
      <span role="columnheader">Labels</span>
      <span role="columnheader">Cores free</span>
      <span role="columnheader">Memory free</span>
    </div>
    <div role="rowgroup">
      <div class="spacer" style:height="{scrollHeight(total, ROW_PX)}px">
        {#each { length: slots } as _, slot (slot)}
          {const row = $derived(rows[slot])}
          <!-- svelte-ignore a11y_click_events_have_key_events, a11y_interactive_supports_focus -->
          <div
            id="{id}-{slot}"
            class={['row', { at: slot === slotOfCursor, stale: row?.word === 'stale' || row?.word === 'unreachable', unused: row === null || row === undefined }]}
            role="row"
            aria-rowindex={rowOf(slot) + 2}
            aria-selected={row !== null && row !== undefined && row.index === selected}
            data-index={row?.index ?? ''}
            style:transform="translateY({origin + rowOf(slot) * ROW_PX}px)"
            onclick={() => {
              at = rowOf(slot)
              choose(row?.index)
            }}
          >
            {#if row !== null && row !== undefined}
              {const percent = $derived(row.detail === null ? takenPercent(row.cell) : takenOf([row.detail]))}
              <span role="gridcell" class="name">{row.detail?.name ?? `machine ${row.index}`}</span>
              <span role="gridcell">{fleet.regions[row.region]?.code ?? ''}</span>
              <span role="gridcell" class="use">
                {#if row.word === ''}
                  <span class="bar"><Bar total={100} free={100 - percent} /></span>
                  <span class="n part">{padded(percent, 3)} %</span>
                {:else}
                  <span class={{ late: row.word !== 'cordoned' }}>{row.word}</span>
                {/if}
              </span>
              <span role="gridcell" class="labels" title={row.labels}>{row.labels ?? '…'}</span>
              <span role="gridcell" class="n"
                >{row.detail === null
                  ? '…'
                  : `${padded(row.detail.coresFree, numbers(row.detail.cores).length)} / ${numbers(row.detail.cores)}`}</span
              >
              <span role="gridcell" class="n"
                >{row.detail === null
                  ? '…'
                  : `${bytesText(row.detail.memoryFree)} / ${bytesText(row.detail.memory)}`}</span
              >
            {/if}
          </div>
        {/each}
      </div>
      {#if total === 0}<p class="none quiet">No machines match the filters.</p>{/if}
    </div>
  </div>
</section>

<style>
  .table {
    display: flex;
    flex: 1 1 auto;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
  }
  .tools {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.4rem 0.6rem;
    margin-bottom: 0.5rem;
    font-size: 0.9rem;
  }
  .tools select,
  .tools button {
    min-height: 2.2rem;
    padding: 0.2rem 0.6rem;
    font: inherit;
    color: var(--text);
    background: var(--raised);
    border: 1px solid var(--edge);
    border-radius: 8px;
  }
  .quiet {
    color: var(--soft);
  }
  .found {
    flex: 1 0 100%;
    font-variant-numeric: tabular-nums;
  }
  .grid {
    flex: 1 1 0;
    min-height: 12rem;
    border: 1px solid var(--line);
    border-radius: 10px;
    overflow-x: hidden;
    overflow-y: auto;
    /* No moving of the scroll by the browser: rows stay where they are put. */
    overflow-anchor: none;
  }
  .grid:focus-visible {
    outline: 2px solid var(--link);
    outline-offset: 2px;
  }
  .row {
    display: grid;
    grid-template-columns: minmax(5rem, 1.5fr) 3.4rem minmax(5.5rem, 0.8fr) minmax(4.5rem, 1.8fr) 5.2rem 6.8rem;
    gap: 0.6rem;
    align-items: center;
    height: 30px;
    padding: 0 0.7rem;
    font-size: 0.86rem;
    white-space: nowrap;
  }
  .header {
    position: sticky;
    top: 0;
    z-index: 1;
    background: var(--page);
    box-shadow: inset 0 -1px var(--line);
    font-weight: 600;
  }
  .header button {
    padding: 0;
    font: inherit;
    color: inherit;
    background: none;
    border: 0;
    cursor: pointer;
  }
  .header button:hover {
    text-decoration: underline;
  }
  .spacer {
    position: relative;
    overflow: hidden;
  }
  .spacer .row {
    position: absolute;
    left: 0;
    right: 0;
    top: 0;
    contain: strict;
    cursor: pointer;
  }
  .spacer .row:hover {
    background: var(--page);
  }
  .unused {
    visibility: hidden;
  }
  .row[aria-selected='true'] {
    background: var(--raised);
    box-shadow: inset 3px 0 var(--link);
  }
  .grid:focus-visible .row.at {
    outline: 2px solid var(--link);
    outline-offset: -2px;
  }
  .row.stale .name,
  .row.stale .n {
    color: var(--soft);
    font-style: italic;
  }
  .late {
    color: var(--warn);
  }
  .name,
  .labels {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .n {
    font-variant-numeric: tabular-nums;
  }
  .part {
    flex: none;
    width: 3.6rem;
  }
  .use {
    display: flex;
    align-items: center;
    gap: 0.5rem;
  }
  .bar {
    flex: 1 1 0;
    max-width: 5rem;
  }
  .none {
    margin: 0;
    padding: 1.5rem;
    text-align: center;
  }
  @media (max-width: 520px) {
    .row {
      grid-template-columns: minmax(5rem, 1fr) minmax(5.5rem, 0.8fr) minmax(5rem, 1.2fr);
    }
    .row > :nth-child(2),
    .row > :nth-child(n + 5) {
      display: none;
    }
  }
</style>
