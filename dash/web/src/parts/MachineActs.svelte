<!-- MachineActs - what a user can do with one machine: reserve it, extend or release it, and, as an admin, cordon it or declare it ready. -->
<script lang="ts">
  import type { Detail, Vm } from '../core/types'
  import { isTended } from '../core/words'
  import { ask } from '../lib/api'
  import { isAllocation } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import HolderActs from './HolderActs.svelte'
  import Question from './Question.svelte'
  import Reason from './Reason.svelte'

  interface Props {
    machine: Detail
    /** It is a row of a machines file, and not a host. */
    listed: boolean
    vms: readonly Vm[]
    onreserve: (machine: string) => void
  }
  let { machine, listed, vms, onreserve }: Props = $props()

  let question: Question
  let ready: Question
  let reason = $state('')
  /** As it was when the dialog opened, so that another admin's change cannot turn the button around. */
  let opens = $state(false)

  /** With several, a button would not say which one it means. */
  const own = $derived(vms.filter((vm) => isAllocation(vm) && vm.subject === live.who?.subject))

  /** A cordon takes a node's name for all machines of that node. */
  const isNode = $derived(live.members.some((member) => member.name === machine.name && member.slices.length > 0))

  function post(act: string, body?: { reason?: string }): Promise<string> {
    return ask('POST', `/v1/machines/${encodeURIComponent(machine.name)}/${act}`, body).then(() => '', refusalText)
  }

  function askCordon(): void {
    opens = machine.cordoned
    reason = ''
    question.open()
  }

  function submit(): Promise<string> {
    return post(opens ? 'uncordon' : 'cordon', opens || reason.trim() === '' ? {} : { reason: reason.trim() })
  }
</script>

<div class="acts">
  {#if own.length === 1 && own[0] !== undefined}<HolderActs vm={own[0]} />{/if}
  {#if listed && !machine.cordoned && !own.some((vm) => vm.terms?.whole)}
    <Act class="slim" denied={denial(live.who, 'launch')} onpress={() => onreserve(machine.name)} aria-label="Reserve {machine.name}" data-reserve>Reserve…</Act>
  {/if}
  {#if live.has('admin')}
    {#if isTended(machine.state)}<button class="button slim" onclick={() => ready.open()} aria-label="Declare ready: {machine.name}">Declare ready…</button>{/if}
    <button class="button slim" onclick={askCordon} aria-label="{machine.cordoned ? 'Uncordon' : 'Cordon'} {machine.name}" data-cordon>{machine.cordoned ? 'Uncordon…' : 'Cordon…'}</button>
  {/if}
</div>
<Question bind:this={question} title="{opens ? 'Uncordon' : 'Cordon'} {machine.name}" verb={opens ? 'Uncordon' : 'Cordon'} {submit}>
  <p>
    {opens ? 'The machine takes new VMs again.' : 'The machine takes no new VMs. Those that it has stay.'}
    {#if isNode}It has the name of its node, so this also applies to any listed machines that this node serves.{/if}
  </p>
  {#if !opens}<Reason title="Reason, which everybody sees" bind:value={reason} />{/if}
</Question>
<Question bind:this={ready} title="Declare {machine.name} ready" verb="Declare ready" submit={() => post('ready')}>
  <p>You vouch that the machine is clean and works, and the next user may get it. A cleaning that runs is stopped first.</p>
</Question>

<style>
  .acts {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
    margin-top: var(--s3);
  }
  .acts:empty {
    display: none;
  }
  .acts > :global(.button) {
    border-color: var(--line);
  }
</style>
