<!-- RecentLog - the newest lines of an app's log, without those of failed releases, which have their own rows. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { logText } from '../lib/format'
  import { Resource } from '../lib/resource.svelte'
  import type { Page } from './page.svelte'
  import { lastFailure, releaseRows } from './releases'
  import type { LogPage } from './types'

  let { page }: { page: Page } = $props()

  const LINES = 12
  const LINES_AFTER_FAILURE = 300
  const EVERY_MS = 3000
  const failed = $derived(page.detail === null ? [] : releaseRows(page.detail, []).filter((row) => row.state === 'failed' && (row.number ?? 0) > 1).map((row) => row.number))
  const log = new Resource<LogPage>(() => (page.denied('run') === '' ? `${page.path}/logs?limit=${lastFailure(page.detail?.history ?? []) === null ? LINES : LINES_AFTER_FAILURE}` : ''))
  const lines = $derived(log.value?.lines.filter((line) => !failed.includes(line.release)).slice(-LINES) ?? [])
  const several = $derived((page.detail?.processes.length ?? 0) > 1)

  onMount(() => log.watch(EVERY_MS))
</script>

<section class="sect" aria-labelledby="recent-title" data-recent-log>
  <div class="bar"><h2 id="recent-title">Recent log</h2><a href="/app/{page.name}?tab=logs" data-in-place>Open the log</a></div>
  {#each [...(log.error === '' ? [] : [`The log could not be read: ${log.error}`]), ...(log.value?.warnings ?? [])] as warning, i (i)}<p class="note warn">{warning}</p>{/each}
  <div class="panel mono" role="log" aria-label="Recent log" aria-live="off">
    {#each lines as line (`${line.vm} ${line.offset}`)}
      <div class="line">
        <span class="muted numbers" title={line.time}>{new Date(line.time).toTimeString().slice(0, 8)}{several ? ` ${line.process}` : ''}</span>
        <span class={['cut', { muted: line.from === 'fly' }]} title={logText(line.text)}>{logText(line.text)}</span>
      </div>
    {:else}
      <p class="muted">{page.denied('run') || (log.value !== null ? (log.value.warnings.length > 0 ? 'The logs that could be read have no recent output.' : log.value.lines.length === 0 ? 'No output yet.' : 'The live release has no recent output.') : log.error === '' ? 'Loading the log…' : '')}</p>
    {/each}
  </div>
</section>

<style>
  .panel {
    padding: var(--s3);
    font-size: var(--t-tiny);
    line-height: 1.7;
  }
  .line {
    display: flex;
    gap: var(--s3);
    white-space: nowrap;
  }
  .cut {
    unicode-bidi: isolate;
  }
</style>
