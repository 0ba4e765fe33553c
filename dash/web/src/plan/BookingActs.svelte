<!-- BookingActs - the buttons with which an owner or an admin moves, shares and cancels bookings, with their dialogs. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { destroyVm } from '../lib/api'
  import { periodText, type Group } from '../lib/bookings'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { denial } from '../lib/rights'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Reason from '../parts/Reason.svelte'
  import Guests from './Guests.svelte'
  import Move from './Move.svelte'
  import { namesText } from './words'

  interface Props {
    group: Group
    /** As for Move. */
    hasOwnName?: boolean
    /** The cluster lets every user cancel it. */
    isUnguarded?: boolean
    onmoved?: (vm: Vm) => void
  }
  let { group, hasOwnName = false, isUnguarded = false, onmoved }: Props = $props()

  let question: Question
  let move: Move
  let guests: Guests
  let shown = $state.raw<Group | null>(null)
  let reason = $state('')

  const name = $derived(group.first.name || group.first.id)
  const isOwn = $derived(group.first.subject === live.who?.subject)
  const verb = $derived(isOwn ? 'Give up' : 'Cancel the booking')

  function askCancel(): void {
    ;[shown, reason] = [group, '']
    question.open()
  }
  const cancel = (): Promise<string> => reserving.change(() => Promise.all((shown?.vms ?? []).map((vm) => destroyVm(vm.id, reason.trim()))))
</script>

{#if (isOwn || live.has('admin')) && !group.first.terms?.missed && !group.first.terms?.maintenance}
  <Act class="slim" denied={denial(live.who, 'launch')} onpress={() => move.ask(group, isOwn && hasOwnName)} aria-label="Move {name}">Move…</Act>
  <Act class="slim" denied={denial(live.who, 'launch')} onpress={() => guests.ask(group.vms)} aria-label="Guests of {name}">Guests…</Act>
{/if}
{#if isOwn || isUnguarded || live.has('admin')}
  <Act class="slim" denied={denial(live.who, 'destroy')} onpress={askCancel} aria-label="{verb} {name}">{verb}…</Act>
{/if}
<Move bind:this={move} {onmoved} />
<Guests bind:this={guests} />
<Question bind:this={question} title="{isOwn ? 'Give up the' : `Cancel ${group.first.subject}'s`} booking {name}?" {verb} danger submit={cancel}>
  {#if shown !== null}
    <p>Others can then take {namesText(shown.vms.map((vm) => vm.machine))} for {periodText(shown, live.now)}.</p>
    {#if !isOwn}<Reason title="Reason, which its owner and other users see" bind:value={reason} />{/if}
  {/if}
</Question>
