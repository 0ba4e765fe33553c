<!-- PeriodFields - a start and an end in this browser's zone. The end follows the start until the user sets it. -->
<script lang="ts">
  import { readPeriod, type TypedPeriod } from '../lib/bookings'
  import { localMs, localText, weekday } from '../lib/format'

  let { typed = $bindable() }: { typed: TypedPeriod } = $props()

  let keepsEnd = false

  function start(from: string): void {
    const fromMs = localMs(from)
    const { given } = typed
    typed.from = from
    if (fromMs !== null && (!keepsEnd || typeof readPeriod(typed) === 'string')) {
      typed.until = localText(fromMs + given.toMs - given.fromMs)
    }
  }
  function end(until: string): void {
    typed.until = until
    keepsEnd = true
  }
  const dayOf = (value: string): string => (value === '' ? '' : weekday(new Date(value).getTime()))
</script>

<div class="period">
  <label><span>From <span class="muted" aria-hidden="true">{dayOf(typed.from)}</span></span><input class="field numbers" type="datetime-local" required bind:value={() => typed.from, start} /></label>
  <label><span>Until <span class="muted" aria-hidden="true">{dayOf(typed.until)}</span></span><input class="field numbers" type="datetime-local" required bind:value={() => typed.until, end} /></label>
</div>

<style>
  .period {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(12.5rem, 1fr));
    gap: var(--s3);
  }
  label {
    display: grid;
    gap: var(--s1);
  }
</style>
