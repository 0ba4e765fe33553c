<!-- Remarks - the pasted lines that did not become variables. They last until the user leaves the view. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { remarks } from './lines.svelte'

  onMount(() => () => Object.keys(remarks).forEach((label) => (remarks[label] = '')))
</script>

{#each Object.entries(remarks).filter(([, text]) => text !== '') as [label, text] (label)}
  <p class="note warn" role="status" data-remark>{label}: {text}</p>
{/each}

<style>
  p {
    margin-top: var(--s4);
    overflow-wrap: anywhere;
  }
</style>
