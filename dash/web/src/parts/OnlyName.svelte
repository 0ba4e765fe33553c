<!-- OnlyName - offers the exact search while the page's search finds a name and longer ones. -->
<script lang="ts">
  import { route } from '../lib/route.svelte'
  import { isAmbiguous } from '../lib/search'

  /** Of what the search has found. */
  let { names }: { names: readonly string[] } = $props()

  const search = $derived(route.get('q').trim())
</script>

{#if isAmbiguous(search, names)}
  <p class="muted small">Longer names match too. <button class="button slim" onclick={() => route.set('q', `"${search}"`)} data-only>Only {search}</button></p>
{/if}

<style>
  p {
    margin-block: var(--s3);
  }
</style>
