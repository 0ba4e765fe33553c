<!-- VmFacts - who has a VM, until when, where to connect, and what its launch asked for. -->
<script lang="ts">
  import type { Change, Vm } from '../core/types'
  import { causeText } from '../lib/ends'
  import { stamp } from '../lib/format'
  import { clock, endOf, left } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import Login from '../plan/Login.svelte'
  import { namesText } from '../plan/words'

  interface Props {
    vm: Vm
    /** When it was destroyed; 0: it lives. */
    gone: number
    /** Its history, newest first. The record of a VM that has ended says neither why, nor when it was to end. */
    past: readonly Change[]
  }
  let { vm, gone, past }: Props = $props()

  const dayText = (ms: number): string => clock(ms, 0)
  const terms = $derived(vm.terms)
  const lives = $derived(gone === 0 && vm.state !== 'destroyed')
  const end = $derived(lives && vm.program === null ? endOf(vm) : null)
  const ending = $derived(past.find((change) => change.type === 'vm_destroyed' || change.type === 'vm_unbooked'))
  /** Of a booking that has ended without a start. */
  const bookedMs = $derived(lives || ending?.type !== 'vm_unbooked' ? 0 : (past.find((change) => change.startsMs !== undefined)?.startsMs ?? 0))
  const planned = $derived(lives ? 0 : ending?.endCause === 'expired' ? ending.timeMs : (past.find((change) => change.endsMs !== undefined)?.endsMs ?? 0))
  const cause = $derived(vm.program !== null ? '' : causeText(ending ?? { by: terms?.revokedBy ?? '', endReason: terms?.endReason ?? '' }, live.who?.subject ?? ''))
  const lists = $derived([
    { title: 'Labels', words: terms?.labels ?? [] },
    { title: 'Conditions', words: terms?.where ?? [] },
    { title: 'Not with', words: terms?.notWith ?? [] },
    { title: 'Devices', words: terms?.devices ? terms.devices.split(' ') : [] },
  ])
</script>

<dl class="facts" data-facts>
  <div><dt>Owner</dt><dd>{vm.subject || 'unknown'}</dd></div>
  {#if lives && terms?.reserved}<div><dt>Reserves</dt><dd>{terms.whole ? 'the whole machine' : 'a part of the machine'}{terms.held ? ', while a command runs' : ''}</dd></div>{/if}
  {#if lives && terms?.startsMs}<div><dt>Starts</dt><dd class="numbers" title={stamp(terms.startsMs)}>{dayText(terms.startsMs)}</dd></div>{/if}
  {#if bookedMs > 0}<div><dt>Planned start</dt><dd class="numbers" title={stamp(bookedMs)}>{dayText(bookedMs)}</dd></div>{/if}
  {#if lives && terms?.missed}
    <div><dt>Missed</dt><dd>The machine was not free before its end, at {dayText(terms.endsMs)}.</dd></div>
  {:else if end === Infinity}
    <div><dt>Ends</dt><dd>{terms?.held ? 'with that command' : 'when it is released'}</dd></div>
  {:else if end !== null}
    <div><dt>Ends</dt><dd class="numbers" title={stamp(end)}>{terms?.held ? 'by ' : ''}{dayText(end)}, in {left(end - live.now)}{terms?.fixedEnd ? '. It cannot be extended, because it has passed somebody who waits.' : ''}</dd></div>
  {/if}
  {#if lives && terms?.revokedBy}<div><dt>Revoked</dt><dd>by {terms.revokedBy}. The machine stays taken until the command has stopped.</dd></div>{/if}
  {#if planned > 0}<div><dt>Planned end</dt><dd class="numbers" title={stamp(planned)}>{dayText(planned)}</dd></div>{/if}
  {#if gone > 0}<div><dt>{vm.program !== null ? 'Destroyed' : ending?.kind === 'cancelled' ? 'Cancelled' : 'Ended'}</dt><dd class="numbers" title={stamp(gone)}>{dayText(gone)}{cause && `, because ${cause}`}</dd></div>{/if}
  {#if terms?.endReason && (gone === 0 || cause === '')}<div><dt>Reason</dt><dd>{terms.revokedBy}: {terms.endReason}</dd></div>{/if}
  {#if terms?.replacedBy}<div><dt>Replaced</dt><dd>by <a href="/vm/{terms.replacedBy}">{terms.replacedBy}</a>, in a drain</dd></div>{/if}
  {#if lives && vm.program === null && terms?.address}<div><dt>Log in</dt><dd class="address"><Login address={terms.address} /></dd></div>{/if}
  {#if lives && terms?.guests.length}<div><dt>Guests</dt><dd>{namesText(terms.guests)}</dd></div>{/if}
  {#if lives && terms?.offeredTo}<div><dt>Offered to</dt><dd>{terms.offeredTo}</dd></div>{/if}
  {#each lists.filter((list) => list.words.length > 0) as { title, words } (title)}
    <div><dt>{title}</dt><dd class="words">{#each words as word (word)}<code>{word}</code>{/each}</dd></div>
  {/each}
</dl>

<style>
  dl {
    max-width: 36rem;
    margin-top: var(--s4);
  }
  dl.facts > div {
    align-items: center;
  }
  .address {
    max-width: 22rem;
  }
  .words {
    display: flex;
    flex-wrap: wrap;
    gap: 2px var(--s3);
  }
</style>
