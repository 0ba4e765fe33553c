<!-- Waiters - the line of launches that wait for room, with their expected starts. -->
<script lang="ts">
  import { age } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import Fold from '../plan/Fold.svelte'
  import { watchLine } from '../plan/line.svelte'
  import { startText } from '../plan/words'
  import Absent from './Absent.svelte'

  const EVERY_MS = 2000
  const SHOWN = 5

  const watched = watchLine(EVERY_MS)
  const line = $derived(watched.line)
</script>

{#if line.waiters.length > 0 || line.isIncomplete || watched.error !== '' || reserving.absent.length > 0}
  <section class="sect" aria-labelledby="line-title" data-line>
    <div class="bar"><h2 id="line-title">The line</h2><span class="muted small">A waiter is only behind those that want the same machines.</span></div>
    {#if watched.error !== ''}<p class="note warn">The line cannot be shown: {watched.error}</p>{/if}
    {#if line.isIncomplete}<p class="note warn" role="status">The line has just moved to another node, so it may still lack waiters.</p>{/if}
    <Absent nodes={reserving.absent} what="waiters" />
    {#if line.waiters.length > 0}
      <ol class="items">
        <Fold items={[...line.waiters.entries()]} what={line.more ? 'of the first waiters' : 'waiters'} shown={SHOWN} id={([i]) => String(i)}>
          {#snippet row([, waiter])}
            <li>
              <span class="place numbers muted">{waiter.turn ? 'now' : `${waiter.position}.`}</span>
              <span class="what">
                <span><strong>{waiter.subject}</strong> {waiter.urgent ? 'urgently ' : ''}wants {waiter.wants}{waiter.atQuota ? ', but is at the quota and delays nobody' : ''}</span>
                {#if !waiter.turn}<span class="muted small numbers">{startText(waiter, live.now)}</span>{/if}
              </span>
              <span class="muted small numbers">for {age(live.now - waiter.arrivedMs)}</span>
            </li>
          {/snippet}
        </Fold>
      </ol>
    {/if}
  </section>
{/if}

<style>
  .items li {
    align-items: baseline;
    padding-block: var(--s2);
  }
  .place {
    min-width: 1.75rem;
  }
</style>
