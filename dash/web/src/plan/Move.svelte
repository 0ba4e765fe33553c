<!-- Move - the dialog that gives bookings another time. Each keeps its old time until it has the new one. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { ask as request, objects, vmOf, type Spec } from '../lib/api'
  import { periodText, readPeriod, timesOf, typedPeriod, type Group } from '../lib/bookings'
  import { plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { launchRefusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import Question from '../parts/Question.svelte'
  import { noTimeText, offersFor, type Offer } from './offers'
  import Offers from './Offers.svelte'
  import PeriodFields from './PeriodFields.svelte'
  import { namesText } from './words'

  let { onmoved }: { onmoved?: ((vm: Vm) => void) | undefined } = $props()

  let question: Question
  let group = $state.raw<Group | null>(null)
  let typed = $state(typedPeriod({ fromMs: 0, toMs: 0 }))
  let offers = $state.raw<readonly Offer<Spec>[]>([])
  let taken: Spec | null = null
  /** The name or the ids that have not moved yet. */
  let left: string[] = []

  /** With `hasOwnName`, the name covers exactly these bookings, and the cluster checks them all before it moves one. */
  export function ask(of: Group, hasOwnName: boolean): void {
    ;[group, typed, offers] = [of, typedPeriod(of), []]
    left = hasOwnName && of.vms.length > 1 ? [of.first.name] : of.vms.map(({ id }) => id)
    question.open()
  }

  $effect(() => {
    void [typed.from, typed.until]
    offers = []
    question.clear()
  })

  async function submit(): Promise<string> {
    const period = readPeriod(typed)
    const spec = taken ?? (typeof period === 'string' ? period : { region: 'any', count: group?.vms.length ?? 1, ...timesOf(period) })
    if (typeof spec === 'string') {
      return spec
    }
    const moved: Vm[] = []
    try {
      for (const name of left) {
        const answer = await request('POST', `/v1/bookings/${encodeURIComponent(name)}/reschedule`, { starts_at: spec.starts_at, ends_at: spec.ends_at })
        moved.push(...objects(answer, 'vms').map(vmOf))
        left = left.slice(1)
      }
    } catch (thrown) {
      offers = offersFor(thrown, spec, Date.now()).flatMap((offer) => (offer.request.count === spec.count ? [{ ...offer, verb: offer.verb.replace('Book', 'Move it:') }] : []))
      return [launchRefusalText(thrown, Date.now()), noTimeText(thrown), moved.length > 0 ? `${plural(moved.length, 'booking')} did move, and the others keep their time.` : ''].join(' ')
    } finally {
      reserving.deeds++
    }
    if (moved[0] !== undefined) {
      onmoved?.(moved[0])
    }
    return ''
  }
</script>

<Question bind:this={question} title="Move {group?.first.name ?? ''}" verb="Move" {submit}>
  {#if group !== null}
    <p>It has {namesText(group.vms.map((vm) => vm.machine))} for {periodText(group, live.now)}, and keeps that time if the new one is taken.</p>
    <PeriodFields bind:typed />
  {/if}
  {#snippet advice()}<Offers {offers} ontake={(spec) => (taken = spec)} />{/snippet}
</Question>
