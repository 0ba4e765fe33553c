<!-- ReleaseItem - one release: its state, what it changed or why it failed, its author and its log. -->
<script lang="ts">
  import { age, stamp } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import Act from '../parts/Act.svelte'
  import Shape from '../parts/Shape.svelte'
  import Summary from '../parts/Summary.svelte'
  import Differences from './Differences.svelte'
  import FailureLog from './FailureLog.svelte'
  import type { Page } from './page.svelte'
  import type { ReleaseRow } from './releases'

  interface Props {
    page: Page
    row: ReleaseRow
    newest: boolean
    /** The stored release before it. */
    previous: number | null
    /** Null: no rollback can lead to it. */
    onrollback: (() => void) | null
  }
  let { page, row, newest, previous, onrollback }: Props = $props()

  const TONES = { deploying: 'busy', current: 'ok', replaced: 'idle', failed: 'bad', cancelled: 'idle' } as const
  const { number, state: outcome, event } = $derived(row)
  const readable = $derived(page.denied('run') === '')
  /** The name of a deployed directory says nothing if it is also the app's. */
  const source = $derived(row.source === page.name || page.database ? null : row.source)
  const what = $derived(event?.what ? event.what.charAt(0).toUpperCase() + event.what.slice(1) : null)
  let showsOutput = $derived(newest)
  let compares = $state(false)
</script>

<li data-release={number ?? 'none'} data-outcome={outcome}>
  <strong class="number numbers">{#if number !== null}<span class="hidden-text">Release </span>{number}{/if}</strong>
  <span class="tag"><Shape tone={TONES[outcome]} />{outcome}</span>
  <div class="what">
    <strong>{what ?? (source || (number === 1 ? 'First deploy' : 'Deploy'))}</strong>
    {#if what !== null && source}<span class="muted small">{source}</span>{/if}
    {#if number !== 1 && readable}<Summary source={event?.attempted ?? event} />{/if}
    {#if outcome === 'failed'}<span class="small error" data-error>{event?.text}</span>{/if}
    {#if event?.warning}<span class="small">{event.warning}</span>{/if}
    {#if readable && outcome === 'failed' && event?.replica}
      <details class="fold small" bind:open={showsOutput}><summary>Output of the failed replica</summary>{#if showsOutput}<FailureLog {page} {event} />{/if}</details>
    {:else if readable && row.stored && number !== null && previous !== null}
      <details class="fold small" bind:open={compares} data-compare><summary>Compare with release {previous}</summary>{#if compares}<Differences {page} from={previous} to={number} />{/if}</details>
    {/if}
  </div>
  <span class="author small" data-author>
    {row.by}
    {#if row.time !== null}<span class="muted" title={stamp(Date.parse(row.time))}>{age(live.now - Date.parse(row.time))} ago</span>{/if}
  </span>
  <div class="acts">
    {#if onrollback !== null}<Act class="slim" denied={page.blocked('change')} onpress={onrollback} aria-label="Roll back to release {number}" data-rollback>Roll back…</Act>{/if}
    {#if number !== null && readable}<a class="button slim" href="/app/{page.name}?tab=logs&release={number}" aria-label="Log of release {number}" data-log>Log</a>{/if}
  </div>
</li>

<style>
  li[data-release] {
    display: grid;
    grid-template-columns: 2rem 6.5rem minmax(0, 1fr) 7rem 10rem;
  }
  .number {
    white-space: nowrap;
  }
  .author {
    display: grid;
  }
  .acts {
    justify-content: end;
  }
  .error {
    color: var(--bad);
  }
  .fold > summary {
    padding: 2px 0;
  }
  @media (max-width: 1000px) {
    li[data-release] {
      grid-template-columns: auto minmax(0, 1fr) auto;
      align-items: center;
      gap: var(--s1) var(--s3);
    }
    .acts {
      grid-area: 1 / 3;
    }
    .what,
    .author {
      grid-column: 1 / -1;
    }
    .author {
      display: block;
    }
  }
</style>
