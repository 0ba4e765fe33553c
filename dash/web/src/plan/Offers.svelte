<!-- Offers - what would work instead of a refused request. Each button submits the form that it stands in. -->
<script lang="ts" generics="T extends object | number">
  import type { Offer } from './offers'

  /** `ontake` gets the request just before the submission, and null after it. */
  let { offers, ontake }: { offers: readonly Offer<T>[]; ontake: (request: T | null) => void } = $props()

  /** It is no submit button, because the first of those would get the Enter key of every field. */
  function take({ form }: HTMLButtonElement, request: T): void {
    ontake(request)
    form?.requestSubmit()
    ontake(null)
  }
</script>

{#if offers.length > 0}
  <ul class="items" aria-label="What would work" data-offers>
    {#each offers as { words, verb, request } (verb)}
      <li><span class="what">{words}</span><button type="button" class="button slim numbers" onclick={(event) => take(event.currentTarget, request)}>{verb}</button></li>
    {/each}
  </ul>
{/if}

<style>
  .items > li {
    align-items: center;
  }
  .items .what {
    flex-basis: 12rem;
  }
  .button {
    border-color: var(--link);
    color: var(--link);
    white-space: normal;
  }
</style>
