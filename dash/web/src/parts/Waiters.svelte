<!-- Waiters - the line of launches that wait for room. The line emits no events, so the page asks for it. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { reasonOf } from '../lib/api'
  import { age, count } from '../lib/format'
  import { listWaiters, type Waiter } from '../lib/line'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'

  const EVERY_MS = 2000
  const SHOWN = 20
  let line = $state.raw<{ waiters: readonly Waiter[]; more: boolean }>({ waiters: [], more: false })
  let error = $state('')

  onMount(() =>
    poll(async () => {
      try {
        line = await listWaiters()
        error = ''
      } catch (thrown) {
        line = { waiters: [], more: false }
        error = reasonOf(thrown)
      }
      return EVERY_MS
    }),
  )
</script>

{#if line.waiters.length > 0 || error !== ''}
  <section class="sect" aria-labelledby="line-title" data-line>
    <div class="bar"><h2 id="line-title">The line</h2><span class="muted small">A waiter is only behind those that want the same machines.</span></div>
    {#if error !== ''}<p class="note warn">The line cannot be shown: {error}</p>{/if}
    <ol class="items">
      {#each line.waiters.slice(0, SHOWN) as waiter, i (i)}
        <li>
          <span class="place numbers muted">{waiter.turn ? 'now' : `${waiter.position}.`}</span>
          <span class="what"><span><strong>{waiter.subject}</strong> {waiter.urgent ? 'urgently ' : ''}wants {waiter.wants}{waiter.atQuota ? ', but is at the quota and delays nobody' : ''}</span></span>
          <span class="muted small numbers">for {age(live.now - waiter.arrivedMs)}</span>
        </li>
      {/each}
      {#if line.waiters.length > SHOWN}<li class="muted">and {line.more ? 'over ' : ''}{count(line.waiters.length - SHOWN)} more</li>{/if}
    </ol>
  </section>
{/if}

<style>
  .items > li {
    align-items: baseline;
    padding-block: var(--s2);
  }
  .place {
    min-width: 1.75rem;
  }
</style>
