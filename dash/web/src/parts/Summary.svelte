<!-- Summary - the summary of a change, as the server orders it: removals first. -->
<script lang="ts">
  import { summaryOf } from '../lib/summary'

  /** A plan, a result or an event. */
  let { source }: { source: object | null | undefined } = $props()

  let expanded = $state(false)
  const { lines, hidden, limits } = $derived(summaryOf(source, expanded))
</script>

{#if lines.length + limits.length > 0}
  <ul class="small" data-summary>
    {#each lines as line, i (i)}<li class={{ loss: line.loss }} data-action={line.action}>{line.text}</li>{/each}
    {#if hidden > 0}<li><button type="button" class="button slim" onclick={() => (expanded = true)}>Show {hidden} more</button></li>{/if}
    {#each limits as limit, i (i)}<li class="muted">{limit}</li>{/each}
  </ul>
{/if}

<style>
  ul {
    display: grid;
    gap: 2px;
    overflow-wrap: anywhere;
  }
  .loss {
    font-weight: 600;
  }
</style>
