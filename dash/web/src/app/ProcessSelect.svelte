<!-- ProcessSelect - chooses one of an app's processes. An app with one process needs no choice. -->
<script lang="ts">
  import type { Page } from './page.svelte'

  interface Props {
    page: Page
    value: string
    /** The text of the choice "", if there is one. */
    all?: string
  }
  let { page, value = $bindable(), all }: Props = $props()

  const processes = $derived(page.detail?.processes ?? [])
</script>

{#if processes.length > 1}
  <label>
    Process
    <select class="field" bind:value>
      {#if all !== undefined}<option value="">{all}</option>{/if}
      {#each processes as { name } (name)}<option value={name}>{name}</option>{/each}
    </select>
  </label>
{/if}
