<!-- FailureLog - what the replica of a failed release printed. A stack trace has its cause far from its end. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { logText } from '../lib/format'
  import { Resource } from '../lib/resource.svelte'
  import type { Page } from './page.svelte'
  import { withoutRepeats } from './releases'
  import type { AppEvent, LogPage } from './types'

  let { page, event }: { page: Page; event: AppEvent } = $props()

  const LINES = 300
  const path = $derived(page.denied('run') === '' ? `${page.path}/logs?release=${event.release}&limit=${LINES}` : '')
  const log = new Resource<LogPage>(() => path)
  $effect(() => {
    void path
    untrack(() => void log.refresh())
  })
  const all = $derived(log.value?.lines.filter((line) => line.vm === event.replica) ?? [])
  /** After a crash, the keeper's lines only repeat the exit code. */
  const outputOnly = $derived(event.failure === 'crash' && all.some((line) => line.from !== 'fly'))
  const lines = $derived(withoutRepeats(all).filter((line) => !outputOnly || line.from !== 'fly').map((line) => logText(line.text)))
</script>

{#if lines.length > 0}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <pre tabindex="0" role="region" aria-label="Log of the failed replica" data-failure-log>{lines.join('\n')}</pre>
  {#if lines.length < all.length}<p class="muted small">Repeats are left out. <a href="/app/{page.name}?tab=logs&release={event.release}">Whole log</a></p>{/if}
{:else if log.error !== ''}
  <p class="muted small">The replica's log could not be read: {log.error}</p>
{:else if log.value !== null}
  <p class="muted small">No output of this replica was found. {log.value.warnings.join(' ')}</p>
{/if}

<style>
  pre {
    max-height: 18rem;
    margin: var(--s1) 0;
    padding: var(--s2) var(--s3);
    border-radius: var(--r-small);
    background: var(--raised);
    font-family: var(--mono);
    font-size: var(--t-tiny);
    overflow-y: auto;
    white-space: pre-wrap;
  }
</style>
