<!-- Reserve - the dialog that reserves a whole machine or a part of one, books it, or joins the line for it. -->
<script lang="ts" module>
  import type { Gap } from '../lib/bookings'

  /** What the form begins with. */
  export interface Wish {
    /** The reservation takes one of these. None: the cluster chooses. */
    readonly machines?: readonly string[]
    /** That has found those machines. */
    readonly search?: string
    readonly where?: string
    readonly devices?: string
    /** Of a booking. */
    readonly period?: Gap
  }
</script>

<script lang="ts">
  import { tick } from 'svelte'
  import type { Spec } from '../lib/api'
  import { localMs, localText, proposal } from '../lib/bookings'
  import { live } from '../lib/live.svelte'
  import { canWait, launchRefusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import { route } from '../lib/route.svelte'
  import Question from './Question.svelte'
  import TermsFields, { filled, type Typed } from './TermsFields.svelte'

  const HOUR_MS = 3_600_000

  function formOf({ where = '', devices = '', period }: Wish) {
    const { fromMs, toMs } = period ?? proposal({ fromMs: 0, toMs: Infinity }, Date.now() + HOUR_MS, 4 * HOUR_MS)
    return {
      region: 'any',
      /** Null: the user has not chosen, so the devices decide, as for `flyrpc reserve`. */
      whole: null as boolean | null,
      cores: null as number | null,
      memoryGb: null as number | null,
      followsSearch: true,
      waits: true,
      books: period !== undefined,
      from: localText(fromMs),
      until: localText(toMs),
      typed: { name: '', where, devices, labels: '', ttl: '4h' } satisfies Typed,
    }
  }

  let question: Question
  let wish = $state.raw<Wish>({})
  let form = $state(formOf({}))
  /** Selects the new row of the user's reservations. */
  let result = ''

  const places = $derived(live.regions.filter((one) => one.machines > 0).sort((a, b) => (a.code < b.code ? -1 : 1)))
  const candidates = $derived(form.followsSearch ? (wish.machines ?? []) : [])
  const named = $derived(wish.search === undefined ? (wish.machines?.[0] ?? '') : '')
  const hasDevices = $derived(form.typed.devices.trim() !== '')
  const whole = $derived(form.whole ?? !hasDevices)
  const books = $derived(form.books && whole && named !== '')

  export function open(wanted: Wish): void {
    wish = wanted
    form = formOf(wanted)
    result = ''
    question.open()
  }

  async function submit(): Promise<string> {
    const { cores, memoryGb } = form
    const waits = form.waits && !books
    const [fromMs, untilMs] = [localMs(form.from), localMs(form.until)]
    if (books && (fromMs === null || untilMs === null)) {
      return 'A change of daylight time skips or repeats this hour. Choose another time.'
    }
    const spec: Spec = {
      ...filled(books ? { ...form.typed, ttl: '' } : form.typed),
      ...(books ? { starts_at: new Date(fromMs ?? 0).toISOString(), ends_at: new Date(untilMs ?? 0).toISOString() } : {}),
      ...(candidates.length === 0 ? { region: form.region } : { region: 'any', candidates }),
      ...(whole ? { whole_machine: true } : { reserved: true, ...(cores === null ? {} : { cores }), ...(memoryGb === null ? {} : { memory: Math.round(memoryGb * 1e9) }) }),
    }
    try {
      const vm = await reserving.reserve(spec, waits)
      result = vm === null ? '[data-request]' : `[data-vm="${vm.id}"]`
    } catch (thrown) {
      return launchRefusalText(thrown, Date.now()) + (canWait(thrown) && !waits && !books ? ' You can wait in line.' : '')
    }
    if (route.view !== 'reservations') {
      route.go('/reservations')
    }
    return ''
  }

  /** The button may be far below the user's reservations. */
  async function showResult(): Promise<void> {
    await tick()
    const row = result === '' ? undefined : [...document.querySelectorAll<HTMLElement>(`[data-own] ${result}`)].at(-1)
    row?.focus({ preventScroll: true })
    row?.scrollIntoView({ block: 'center' })
  }
</script>

<Question bind:this={question} title="{books ? 'Book' : 'Reserve'} {named || 'a machine'}" verb={books ? 'Book' : 'Reserve'} {submit} onclose={() => void showResult()}>
  <fieldset>
    <legend class="hidden-text">How much</legend>
    <label class="check"><input type="radio" name="share" checked={whole} onchange={() => (form.whole = true)} /> The whole machine</label>
    <label class="check"><input type="radio" name="share" checked={!whole} onchange={() => (form.whole = false)} /> Some cores, memory and devices</label>
  </fieldset>
  {#if wish.search !== undefined}
    <label class="check" data-candidates><input type="checkbox" bind:checked={form.followsSearch} /> <span>Only what “{wish.search}” has found: {wish.machines?.join(', ')}</span></label>
  {/if}
  {#if whole && named !== ''}<label class="check"><input type="checkbox" bind:checked={form.books} /> Book it for a later time</label>{/if}
  {#if books}
    <div class="two period">
      <label>From<input class="field numbers" type="datetime-local" required bind:value={form.from} /></label>
      <label>Until<input class="field numbers" type="datetime-local" required min={form.from} bind:value={form.until} /></label>
    </div>
  {/if}
  <TermsFields bind:typed={form.typed} omit={named === '' ? [] : books ? ['where', 'ttl'] : ['where']} />
  {#if !whole}
    <div class="two">
      <label>Cores<input class="field numbers" type="number" min="1" max="1024" step="1" required={!hasDevices} placeholder={hasDevices ? 'shared' : ''} bind:value={form.cores} /></label>
      <label>Memory (GB)<input class="field numbers" type="number" min="0.001" max="64000" step="any" required={!hasDevices} placeholder={hasDevices ? 'not counted' : ''} bind:value={form.memoryGb} /></label>
    </div>
  {:else if hasDevices}
    <p class="note">A whole machine comes with all its devices, even if it has more than you ask for.</p>
  {/if}
  {#if candidates.length === 0 && places.length > 1}
    <label>
      Region
      <select class="field" bind:value={form.region}>
        <option value="any">Any region</option>
        {#each places as one (one.index)}<option value={one.code}>{one.city || one.code} ({one.code})</option>{/each}
      </select>
    </label>
  {/if}
  {#if !books}<label class="check"><input type="checkbox" bind:checked={form.waits} /> If it is taken, wait in line for up to a day</label>{/if}
</Question>

<style>
  fieldset {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2) var(--s4);
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  .two {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--s4);
  }
  .period {
    grid-template-columns: repeat(auto-fit, minmax(13rem, 1fr));
  }
</style>
