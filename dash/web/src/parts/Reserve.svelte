<!-- Reserve - the dialog that reserves machines or a part of one, books them, or joins the line for them. -->
<script lang="ts" module>
  import type { Period } from '../lib/bookings'

  /** What the form begins with. */
  export interface Wish {
    readonly machine?: string
    /** The reservation takes what these words find. */
    readonly search?: string
    readonly where?: string
    readonly devices?: string
    /** Of a booking. */
    readonly period?: Period
  }
</script>

<script lang="ts">
  import { tick } from 'svelte'
  import type { Spec } from '../lib/api'
  import { periodText, readPeriod, timesOf, typedPeriod, usualPeriod } from '../lib/bookings'
  import { live } from '../lib/live.svelte'
  import { canWait, launchRefusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import { route } from '../lib/route.svelte'
  import { CANDIDATES_MAX, findCandidates } from '../plan/candidates'
  import { laterShareText, noTimeText, offersFor, type Offer } from '../plan/offers'
  import Offers from '../plan/Offers.svelte'
  import PeriodFields from '../plan/PeriodFields.svelte'
  import Question from './Question.svelte'
  import TermsFields, { filled, type Typed } from './TermsFields.svelte'

  interface Request {
    readonly spec: Spec
    /** The user has chosen the line although a shorter time works now. */
    readonly insists?: boolean
  }

  function formOf({ where = '', devices = '', period }: Wish) {
    return {
      region: 'any',
      /** Null: the user has not chosen, so the devices decide, as for `flyrpc reserve`. */
      whole: null as boolean | null,
      cores: null as number | null,
      memoryGb: null as number | null,
      count: 1,
      followsSearch: true,
      waits: true,
      books: period !== undefined,
      period: typedPeriod(period ?? usualPeriod(Date.now())),
      typed: { name: '', where, devices, labels: '', ttl: '4h' } satisfies Typed,
    }
  }

  let question: Question
  let wish = $state.raw<Wish>({})
  let form = $state(formOf({}))
  let offers = $state.raw<readonly Offer<Request>[]>([])
  /** The offer that is being submitted instead of the form. */
  let taken: Request | null = null

  const places = $derived(live.regions.filter((one) => one.machines > 0).sort((a, b) => (a.code < b.code ? -1 : 1)))
  const named = $derived(wish.machine ?? '')
  const search = $derived(form.followsSearch ? (wish.search ?? '') : '')
  const hasDevices = $derived(form.typed.devices.trim() !== '')
  const whole = $derived(form.books || (form.whole ?? !hasDevices))
  const period = $derived(readPeriod(form.period))
  const verb = $derived(form.books ? 'Book' : 'Reserve')

  export function open(wanted: Wish): void {
    wish = wanted
    form = formOf(wanted)
    offers = []
    question.open()
  }

  // A refusal and its offers are about the form as it was.
  $effect(() => {
    void JSON.stringify(form)
    offers = []
    question.clear()
  })

  async function specOfForm(): Promise<Spec> {
    const { cores, memoryGb, count, books } = form
    if (books && typeof period === 'string') {
      throw new Error(period)
    }
    const spec: Spec = {
      ...filled(books ? { ...form.typed, ttl: '' } : form.typed),
      ...(books && typeof period !== 'string' ? timesOf(period) : {}),
      ...(count > 1 ? { count } : {}),
      ...(named === '' ? { region: search === '' ? form.region : 'any' } : { region: 'any', candidates: [named] }),
      ...(whole ? { whole_machine: true } : { reserved: true, ...(cores === null ? {} : { cores }), ...(memoryGb === null ? {} : { memory: Math.round(memoryGb * 1e9) }) }),
    }
    return search === '' ? spec : { ...spec, candidates: await findCandidates(search, spec) }
  }

  function refuse(thrown: unknown, spec: Spec): string {
    const mayWait = canWait(thrown) && spec.starts_at === undefined && spec.ttl !== undefined
    offers = [
      ...offersFor(thrown, spec, Date.now()).map((offer) => ({ ...offer, request: { spec: offer.request } })),
      ...(mayWait ? [{ words: 'The cluster can wait for you, even if you close this page.', verb: 'Wait in line', request: { spec, insists: true } }] : []),
    ]
    return `${launchRefusalText(thrown, Date.now())} ${spec.starts_at === undefined ? laterShareText(thrown, spec, Date.now()) : noTimeText(thrown)}`
  }

  async function submit(): Promise<string> {
    const offer = taken
    const { spec, insists = false } = offer ?? { spec: await specOfForm() }
    try {
      const vm = await reserving.reserve(spec, insists || (offer === null && form.waits && !form.books), insists)
      result = vm?.id ?? reserving.requests.at(-1)?.key ?? ''
    } catch (thrown) {
      return refuse(thrown, spec)
    }
    return ''
  }

  let result = ''
  async function showResult(): Promise<void> {
    if (result !== '' && route.view !== 'reservations') {
      route.go('/reservations')
    }
    await tick()
    ;[reserving.newest, result] = [result || reserving.newest, '']
  }
</script>

<Question bind:this={question} title="{verb} {named || (form.count > 1 ? `${form.count} machines` : 'a machine')}" {verb} {submit} onclose={() => void showResult()}>
  <label class="check"><input type="checkbox" bind:checked={form.books} /> Book it for a later time</label>
  {#if form.books}
    <PeriodFields bind:typed={form.period} />
    <p class="muted small numbers" data-period>{typeof period === 'string' ? period : `${periodText(period, 0)}, in your time zone.`} A booking takes whole machines.</p>
  {:else}
    <fieldset>
      <legend class="hidden-text">How much</legend>
      <label class="check"><input type="radio" name="share" checked={whole} onchange={() => (form.whole = true)} /> The whole machine</label>
      <label class="check"><input type="radio" name="share" checked={!whole} onchange={() => (form.whole = false)} /> Some cores, memory and devices</label>
    </fieldset>
  {/if}
  {#if wish.search !== undefined}
    <label class="check" data-candidates><input type="checkbox" bind:checked={form.followsSearch} /> <span>Only machines that the search for “{wish.search}” finds</span></label>
  {/if}
  <TermsFields bind:typed={form.typed} omit={[...(named === '' ? [] : ['where' as const]), ...(form.books ? ['ttl' as const] : [])]} />
  {#if !whole}
    <div class="two">
      <label>Cores<input class="field numbers" type="number" min="1" max="1024" step="1" required={!hasDevices} placeholder={hasDevices ? 'shared' : ''} bind:value={form.cores} /></label>
      <label>Memory (GB)<input class="field numbers" type="number" min="0.001" max="64000" step="any" required={!hasDevices} placeholder={hasDevices ? 'not counted' : ''} bind:value={form.memoryGb} /></label>
    </div>
  {:else if hasDevices}
    <p class="note">A whole machine comes with all its devices, even if it has more than you ask for.</p>
  {/if}
  {#if named === ''}
    <div class="two">
      <label>How many<input class="field numbers" type="number" min="1" max={search === '' ? 1000 : CANDIDATES_MAX} step="1" required bind:value={form.count} /></label>
      {#if search === '' && places.length > 1}
        <label>
          Region
          <select class="field" bind:value={form.region}>
            <option value="any">Any region</option>
            {#each places as one (one.index)}<option value={one.code}>{one.city || one.code} ({one.code})</option>{/each}
          </select>
        </label>
      {/if}
    </div>
  {/if}
  {#if !form.books}<label class="check"><input type="checkbox" bind:checked={form.waits} /> If it is taken, wait in line for up to a day</label>{/if}
  {#snippet advice()}<Offers {offers} ontake={(request) => (taken = request)} />{/snippet}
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
</style>
