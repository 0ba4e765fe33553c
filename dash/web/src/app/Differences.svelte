<!-- Differences - what changed from one release to another. The server never sends the values of secrets. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { Resource } from '../lib/resource.svelte'
  import { linesOf } from './differences'
  import type { Page } from './page.svelte'
  import type { Difference } from './types'

  interface Props {
    page: Page
    from: number
    to: number
    /** The kinds of differences to leave out. */
    omit?: (one: Difference) => boolean
    /** Gets all of them. */
    onload?: (all: readonly Difference[]) => void
  }
  let { page, from, to, omit = () => false, onload }: Props = $props()

  const SHOWN = 8
  const path = $derived(page.denied('run') === '' ? `${page.path}/diff?from=${from}&to=${to}` : '')
  const diff = new Resource<{ changes: Difference[] }>(() => path)
  const lines = $derived(linesOf(diff.value?.changes.filter((one) => !omit(one)) ?? []))
  const several = $derived((page.detail?.processes.length ?? 0) > 1)
  let expanded = $state(false)

  $effect(() => {
    void path
    untrack(() => void diff.refresh().then(() => onload?.(diff.value?.changes ?? [])))
  })
</script>

{#if path !== ''}
  <ul class="small" data-differences>
    {#each expanded ? lines : lines.slice(0, SHOWN) as line, i (i)}
      <li>
        {line.what}{several && line.processes.length > 0 ? ` in ${line.processes.join(', ')}` : ''}{line.from !== null || line.to !== null ? ':' : ''}
        {#if line.from !== null}<code class="muted">{line.from || '""'}</code>{/if}
        {#if line.from !== null && line.to !== null}<span aria-hidden="true">→</span><span class="hidden-text">to</span>{/if}
        {#if line.to !== null}<code>{line.to || '""'}</code>{/if}
      </li>
    {:else}
      <li class="muted">{diff.error || (diff.value === null ? 'Comparing…' : diff.value.changes.length > 0 ? 'Nothing changes.' : 'No setting differs.')}</li>
    {/each}
    {#if !expanded && lines.length > SHOWN}
      <li><button type="button" class="button slim" onclick={() => (expanded = true)}>Show all {lines.length} changes</button></li>
    {/if}
  </ul>
{/if}

<style>
  ul {
    display: grid;
    gap: 2px;
    overflow-wrap: anywhere;
  }
  code {
    white-space: pre-wrap;
  }
</style>
