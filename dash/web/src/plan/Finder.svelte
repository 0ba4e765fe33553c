<!-- Finder - asks for a period, and says how many machines could be booked for it. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { periodText, readPeriod, typedPeriod, usualPeriod, type Period } from '../lib/bookings'
  import { count, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import type { Timeline } from '../lib/timeline'
  import Act from '../parts/Act.svelte'
  import PeriodFields from './PeriodFields.svelte'

  interface Props {
    period: Period | null
    /** Null: that period has no current answer. */
    answer: Timeline | null
    onchoose: (period: Period | null) => void
    onbook: () => void
  }
  let { period, answer, onchoose, onbook }: Props = $props()

  let typed = $state(untrack(() => typedPeriod(period ?? usualPeriod(Date.now()))))
  let fault = $state('')

  function onsubmit(event: SubmitEvent): void {
    event.preventDefault()
    const read = readPeriod(typed)
    fault = typeof read === 'string' ? read : ''
    onchoose(typeof read === 'string' ? null : read)
  }

  function foundText({ question, matching, where, bookable, absent }: Timeline): string {
    const found = bookable.isTruncated && (question.search === '' || where !== '') ? bookable.machines : matching
    const atLeast = absent.length > 0 || (bookable.isTruncated && found === matching)
    return found === 0 ? `No machine is ${atLeast ? 'known to be ' : ''}free` : `${atLeast ? 'At least ' : ''}${plural(found, 'machine')} ${found === 1 ? 'is' : 'are'} free`
  }
</script>

<form class="panel" aria-label="Find machines for a period" {onsubmit} data-finder>
  <div class="ask">
    <div class="fields"><PeriodFields bind:typed /></div>
    <button class="button">Find free machines</button>
  </div>
  {#if fault !== ''}<p class="note bad" role="alert">{fault}</p>{/if}
  {#if period !== null}
    <div class="found">
      <p role="status" data-found>
        {#if answer !== null}
          {const { overQuota, awaited } = $derived(answer.bookable)}
          <strong>{foundText(answer)}</strong> <span class="numbers">{periodText(period, 0)}.</span>
          {#if overQuota > 0}Your quota leaves no room for {count(overQuota)} more.{/if}
          {#if awaited > 0}Others already wait for {count(awaited)} more.{/if}
        {/if}
      </p>
      <Act class="main slim" denied={denial(live.who, 'launch')} onpress={onbook}>{answer?.matching === 0 ? 'Ask for another time…' : 'Book one or several…'}</Act>
      <button type="button" class="button slim" onclick={() => onchoose(null)}>Show all machines</button>
    </div>
  {/if}
</form>

<style>
  form {
    display: grid;
    gap: var(--s3);
    margin-bottom: var(--s4);
    padding: var(--s3) var(--s4) var(--s4);
  }
  .ask,
  .found {
    display: flex;
    flex-wrap: wrap;
    align-items: end;
    gap: var(--s3);
  }
  .fields {
    flex: 0 1 30rem;
  }
  .found {
    align-items: center;
    gap: var(--s2);
    padding-top: var(--s3);
    border-top: 1px solid var(--line);
  }
  .found p {
    flex: 1 1 16rem;
  }
  strong {
    font-weight: 600;
  }
</style>
