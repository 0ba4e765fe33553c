<!-- Awaited - who waits for a machine. It shows nothing while nobody does. -->
<script lang="ts">
  import { live } from '../lib/live.svelte'
  import { watchLine } from './line.svelte'
  import { awaitedText } from './words'

  let { machine }: { machine: string } = $props()

  const EVERY_MS = 4000

  const watched = watchLine(EVERY_MS, () => [machine])
  const words = $derived(awaitedText(machine, watched.line.waiters, live.now))
</script>

{#if words !== ''}
  <p data-awaited>{words}</p>
{:else if watched.error !== '' && live.link === 'live'}
  <p class="muted small">Who waits for {machine} is not known: {watched.error}</p>
{/if}
