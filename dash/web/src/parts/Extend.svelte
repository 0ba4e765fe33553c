<!-- Extend - the dialog that gives an allocation a new end. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { extendVm, mintKey, type Json } from '../lib/api'
  import { clock, endOf, untilText } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import { vms } from '../lib/vms.svelte'
  import Awaited from '../plan/Awaited.svelte'
  import { shorterOffer, type Offer } from '../plan/offers'
  import Offers from '../plan/Offers.svelte'
  import Duration from './Duration.svelte'
  import Question from './Question.svelte'

  let { onextended }: { onextended?: (vm: Vm) => void } = $props()

  const USUAL = '4h'
  /** An offer of less would hardly be an extension. */
  const GAIN_MIN_MS = 60_000

  let question: Question
  let vm = $state.raw<Vm | null>(null)
  let time = $state(USUAL)
  let shortens = $state(false)
  /** Those of the last refusal. */
  let offers = $state.raw<readonly Offer<Json>[]>([])
  let taken: Json | null = null
  /** One for each opening, so that pressing the button again after an error adds the time only once. */
  let key = ''

  const adds = $derived(time.trim().startsWith('+'))
  /** It outlasts a refusal, because the user's time limit may allow nothing else. */
  const restoring = $derived.by((): Offer<Json>[] => {
    const formerMs = vm?.terms?.formerEndMs ?? 0
    const verb = formerMs === Infinity ? 'Keep it without an end' : `Keep it until ${clock(formerMs, live.now)}`
    return formerMs > live.now ? [{ words: 'It was shortened because it seemed idle.', verb, request: { restore: true } }] : []
  })

  export function ask(of: Vm): void {
    ;[vm, time, shortens, key, offers] = [of, USUAL, false, mintKey(), []]
    question.open()
  }

  function body(): Json {
    const typed = time.trim()
    return adds ? { add: typed.slice(1) } : shortens ? { ttl: typed } : { at_least: typed }
  }

  async function submit(): Promise<string> {
    const offer = taken
    try {
      const { vm: now, unchanged } = await extendVm(vm?.id ?? '', offer ?? body(), key)
      vm = now
      vms.changed(now)
      reserving.deeds++
      onextended?.(now)
      if (!unchanged || offer !== null) {
        return ''
      }
      if (endOf(now) === Infinity) {
        return 'It has no end, and stays so. To give it one, enter a time from now, and allow an earlier end.'
      }
      return adds ? '' : `Its end is already later, and stays. To add to it, enter +${time.trim()}.`
    } catch (thrown) {
      const shorter = shorterOffer(thrown, live.now)
      const gains = shorter !== null && vm !== null && shorter.request.endsMs >= (endOf(vm) ?? 0) + GAIN_MIN_MS
      offers = gains ? [{ words: shorter.words, verb: `Extend ${shorter.verb}`, request: { until: new Date(shorter.request.endsMs).toISOString() } }] : []
      return refusalText(thrown) + (shorter !== null && !gains ? ' It already has the latest end that this allows.' : '')
    }
  }
</script>

<Question bind:this={question} title="Extend {vm?.name ?? ''}" verb="Extend" {submit}>
  {#if vm !== null}
    <p>{vm.subject} has it on {vm.machine} {untilText(vm, live.now)}. A time such as +2h adds to that end.</p>
    {#if vm.terms?.fixedEnd}<p class="note warn" data-fixed>It has passed somebody who waits, so it can only be shortened.</p>{/if}
    <Awaited machine={vm.machine} />
    <Duration title="New end, from now" bind:value={time} />
    {#if !adds}<label class="check"><input type="checkbox" bind:checked={shortens} /> Allow an earlier end</label>{/if}
  {/if}
  {#snippet advice()}<Offers offers={[...offers, ...restoring]} ontake={(request) => (taken = request)} />{/snippet}
</Question>
