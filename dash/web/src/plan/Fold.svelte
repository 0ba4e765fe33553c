<!-- Fold - the first rows of a list, and a row that shows the others. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte'
  import { count } from '../lib/format'

  interface Props {
    items: readonly T[]
    /** A plural, such as "bookings". */
    what: string
    shown: number
    id: (item: T) => string
    /** Such an item is never folded away. */
    stays?: (item: T) => boolean
    row: Snippet<[T]>
  }
  let { items, what, shown, id, stays = () => false, row }: Props = $props()

  let isOpen = $state(false)
  const few = $derived(items.filter((item, i) => i < shown || stays(item)))
</script>

{#each isOpen ? items : few as item (id(item))}{@render row(item)}{/each}
{#if few.length < items.length}
  <li data-fold><button class="button slim" aria-expanded={isOpen} onclick={() => (isOpen = !isOpen)}>{isOpen ? `Show fewer ${what}` : `Show all ${count(items.length)} ${what}`}</button></li>
{/if}

<style>
  li {
    padding-block: var(--s2);
  }
  .button {
    border-color: transparent;
    color: var(--link);
  }
</style>
