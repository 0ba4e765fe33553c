<!-- HoldingList - a warning that lists holdings under a title. It shows nothing without any. -->
<script lang="ts">
  import type { HTMLAttributes } from 'svelte/elements'
  import { count } from '../lib/format'
  import { holdingText, type Holding } from '../lib/holdings'

  interface Props extends HTMLAttributes<HTMLDivElement> {
    heading: string
    all: readonly Holding[]
  }
  let { heading, all, ...rest }: Props = $props()

  const SHOWN = 10
  let expanded = $state(false)
  /** Bookings come first, because no list of machines shows them. */
  const sorted = $derived([...all].sort((a, b) => Number(b.kind === 'booking') - Number(a.kind === 'booking')))
</script>

{#if all.length > 0}
  <div class="note warn" {...rest}>
    <p>{heading}</p>
    <ul>
      {#each expanded ? sorted : sorted.slice(0, SHOWN) as one, i (i)}<li>{holdingText(one)}</li>{/each}
    </ul>
    {#if !expanded && all.length > SHOWN}<button type="button" class="button slim" onclick={() => (expanded = true)}>Show {count(all.length - SHOWN)} more</button>{/if}
  </div>
{/if}

<style>
  ul {
    margin-top: var(--s1);
    padding-left: 1.2em;
    overflow-wrap: anywhere;
    list-style: disc;
  }
  button {
    margin-top: var(--s2);
  }
</style>
