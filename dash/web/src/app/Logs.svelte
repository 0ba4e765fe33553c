<!-- Logs - an app's output from all replicas and releases, with search and a time range. The filters are in the address. -->
<script lang="ts">
  import { tick, untrack } from 'svelte'
  import { get, reasonOf } from '../lib/api'
  import { dayClock, logText, plural } from '../lib/format'
  import { poll } from '../lib/poll'
  import { route } from '../lib/route.svelte'
  import type { Page } from './page.svelte'
  import { localTime, parseTime } from './times'
  import type { LogLine, LogPage } from './types'

  let { page }: { page: Page } = $props()

  const LIMIT = 300
  const TYPING_MS = 250
  const LIVE_MS = 1500
  /** After a search that took long, the page rests this many times as long. */
  const REST = 10

  const denied = $derived(page.denied('run'))
  const sinceMs = $derived(parseTime(route.get('since')))
  const untilMs = $derived(parseTime(route.get('until')))
  const search = $derived(route.get('q'))
  const query = $derived(
    new URLSearchParams(
      Object.entries({
        q: search,
        process: route.get('process'),
        release: route.get('release'),
        since: sinceMs === 0 ? '' : new Date(sinceMs).toISOString(),
        until: untilMs === 0 ? '' : new Date(untilMs).toISOString(),
        limit: String(LIMIT),
      }).filter(([, value]) => value !== ''),
    ).toString(),
  )
  const filtered = $derived(query !== `limit=${LIMIT}`)
  const processes = $derived(page.detail?.processes ?? [])
  const releases = $derived([...new Set([page.detail?.release, ...(page.detail?.history ?? []).map((one) => one.release), Number(route.get('release'))])].filter((one) => one).sort((a, b) => (b ?? 0) - (a ?? 0)))

  let box: HTMLElement | undefined = $state()
  let found = $state.raw<LogPage | null>(null)
  let error = $state('')
  let paused = $state(false)
  let complete = $state(false)
  /** On a phone, the fields besides the search are shown. */
  let unfolded = $state(false)
  const folded = $derived(['process', 'release', 'since', 'until'].filter((name) => route.get(name) !== '').length)
  let typing = 0
  /** Counts the searches, so that a late answer is not shown for a newer one. */
  let searches = 0

  export function focus(): void {
    box?.focus({ preventScroll: true })
  }

  const atEnd = (): boolean => box === undefined || box.scrollHeight - box.scrollTop - box.clientHeight < 24

  /** Returns the time until the next request. New lines wait while the user reads older ones or selects text. */
  async function read(search: number): Promise<number> {
    const first = found === null
    const selection = window.getSelection()
    const reading = !atEnd() || (selection?.isCollapsed === false && box?.contains(selection.anchorNode) === true)
    if (!first && error === '' && (paused || complete || reading)) {
      return LIVE_MS
    }
    const began = Date.now()
    const answer = await get<LogPage>(`${page.path}/logs?${query}`).catch(reasonOf)
    if (search === searches) {
      error = typeof answer === 'string' ? answer : ''
      if (typeof answer !== 'string' && (first || !paused)) {
        found = answer
        complete = untilMs !== 0 && untilMs + LIVE_MS < began && answer.warnings.length === 0
        await tick()
        box?.scrollTo({ top: box.scrollHeight })
      }
    }
    return route.get('q') === '' ? LIVE_MS : Math.max(LIVE_MS, REST * (Date.now() - began))
  }
  $effect(() => {
    void query
    if (denied !== '') {
      return undefined
    }
    return untrack(() => {
      const search = ++searches
      found = null
      error = ''
      paused = complete = false
      const stop = poll(() => read(search))
      return () => {
        searches++
        stop()
      }
    })
  })

  async function older(before: string): Promise<void> {
    const search = searches
    paused = true
    const answer = await get<LogPage>(`${page.path}/logs?${query}&before=${encodeURIComponent(before)}`).catch(reasonOf)
    if (search !== searches || found?.next !== before || box === undefined) {
      return
    }
    error = typeof answer === 'string' ? answer : ''
    if (typeof answer !== 'string') {
      const below = box.scrollHeight - box.scrollTop
      box.focus({ preventScroll: true })
      found = { ...answer, lines: [...answer.lines, ...found.lines] }
      await tick()
      box.scrollTop = box.scrollHeight - below
    }
  }
  function type(text: string): void {
    window.clearTimeout(typing)
    typing = window.setTimeout(() => route.set('q', text), TYPING_MS)
  }
  $effect(() => () => window.clearTimeout(typing))
  function setTime(name: string, local: string): void {
    const ms = parseTime(local)
    if (ms !== 0 || local === '') {
      route.set(name, ms === 0 ? '' : new Date(ms).toISOString())
    }
  }
  function clear(): void {
    for (const name of ['q', 'process', 'release', 'since', 'until']) {
      route.set(name, '')
    }
    box?.focus({ preventScroll: true })
  }
  function resume(): void {
    paused = !paused
    if (!paused) {
      box?.scrollTo({ top: box.scrollHeight })
    }
  }
  const originOf = (line: LogLine): string => `${line.process} v${line.release} ${line.machine} ${line.from}`
  const originWidth = $derived((found?.lines ?? []).reduce((most, line) => Math.max(most, originOf(line).length), 0))
  /** The parts at odd indexes match the search. */
  function partsOf(text: string): string[] {
    return search === '' ? [text] : text.split(new RegExp(`(${search.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'i'))
  }
</script>

<section class="sect" aria-labelledby="log-title">
  <div class="bar">
    <h2 id="log-title">Log</h2>
    <span class="muted small" role="status" data-lines>
      {#if found !== null && filtered}{found.next === null ? '' : 'the newest '}{plural(found.lines.length, 'matching line')}{:else}all replicas and releases{/if}
    </span>
    {#if denied === ''}
      <span class="acts end">
        {#if filtered}<button class="button slim" onclick={clear} data-clear>Clear filters</button>{/if}
        {#if !complete}<button class="button slim" onclick={resume}>{paused ? 'Resume' : 'Pause'}</button>{/if}
      </span>
    {/if}
  </div>
  {#if denied !== ''}
    <p class="muted">You cannot read the log. {denied}</p>
  {:else}
    <div class={['filters small', { unfolded }]}>
      <label class="search"><span class="muted">Search</span><input class="field" type="search" aria-label="Search" maxlength="200" placeholder="Find in the log  /" autocomplete="off" autocapitalize="off" spellcheck="false" data-filter value={search} oninput={(event) => type(event.currentTarget.value)} /></label>
      <button class="button unfold" aria-expanded={unfolded} onclick={() => (unfolded = !unfolded)} data-filters>Filters{folded > 0 ? ` (${folded})` : ''}</button>
      {#if processes.length > 1}
        <label>
          <span class="muted">Process</span>
          <select class="field" value={route.get('process')} onchange={(event) => route.set('process', event.currentTarget.value)}>
            <option value="">All</option>
            {#each processes as { name } (name)}<option value={name}>{name}</option>{/each}
          </select>
        </label>
      {/if}
      <label>
        <span class="muted">Release</span>
        <select class="field" value={route.get('release')} onchange={(event) => route.set('release', event.currentTarget.value)}>
          <option value="">All</option>
          {#each releases as release (release)}<option value={String(release)}>{release}</option>{/each}
        </select>
      </label>
      <label class="time"><span class="muted">From</span><input class="field" type="datetime-local" step="1" value={localTime(sinceMs)} onchange={(event) => setTime('since', event.currentTarget.value)} data-since /></label>
      <label class="time"><span class="muted">To</span><input class="field" type="datetime-local" step="1" value={localTime(untilMs)} onchange={(event) => setTime('until', event.currentTarget.value)} data-until /></label>
    </div>
    {#each [...(error === '' ? [] : [`The log could not be read: ${error}`]), ...(found?.warnings ?? [])] as warning, i (i)}<p class="note warn">{warning}</p>{/each}
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <div class="log panel mono" role="log" aria-label="Log" aria-live="off" tabindex="0" bind:this={box}>
      {#if found?.next}{const before = $derived(found.next)}<button class="button slim" onclick={() => void older(before)}>Load older lines</button>{/if}
      {#each found?.lines ?? [] as line (`${line.vm} ${line.offset}`)}
        <div class="line" data-from={line.from}>
          <span class="muted numbers" title="{line.time}, replica {line.vm}">{dayClock(Date.parse(line.time), true)} {originOf(line).padEnd(originWidth)}</span>
          <span class="text">{#each partsOf(logText(line.text)) as part, i (i)}{#if i % 2 === 1}<mark>{part}</mark>{:else}{part}{/if}{/each}</span>
        </div>
      {:else}
        <p class="muted">
          {#if found === null}{error === '' ? 'Loading the log…' : ''}{:else if found.warnings.length > 0}The logs that could be read have no {filtered ? 'matching line' : 'output'}.{:else if filtered}No line matches. Hosts keep the last 4 to 8 MB of each replica, and the log of a replaced replica for up to 24 hours.{:else}No output yet.{/if}
        </p>
      {/each}
    </div>
  {/if}
</section>

<style>
  .filters {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
    margin-bottom: var(--s3);
  }
  label {
    display: grid;
    flex: 0 1 7rem;
    grid-template-columns: minmax(0, 1fr);
    gap: 2px;
    min-width: 0;
  }
  .search {
    flex: 1 1 12rem;
  }
  .unfold {
    display: none;
  }
  .time {
    flex-basis: 14.5rem;
  }
  .log {
    height: max(24rem, 100dvh - 26rem);
    padding: var(--s3);
    overflow: auto;
    font-size: var(--t-tiny);
    line-height: 1.6;
  }
  .line {
    display: flex;
    gap: 0 var(--s3);
  }
  .line > .muted {
    flex: none;
    white-space: pre-wrap;
  }
  .text {
    min-width: 0;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    unicode-bidi: isolate;
  }
  [data-from='fly'] .text {
    color: var(--soft);
  }
  mark {
    background: var(--press-wash);
    color: inherit;
    outline: 1px solid var(--link);
  }
  .log > .button {
    margin-bottom: var(--s2);
    font-family: var(--sans);
  }
  @media (max-width: 760px) {
    label {
      flex-grow: 1;
    }
    .search {
      flex-basis: 60%;
    }
    .log {
      height: max(16rem, 100dvh - 29rem);
    }
    .unfold {
      display: inline-flex;
    }
    .search > span,
    .filters:not(.unfolded) > label:not(.search) {
      display: none;
    }
    .line {
      flex-direction: column;
      padding-bottom: var(--s1);
      overflow-wrap: anywhere;
    }
  }
</style>
