<!-- MachineActs - what a user can do with one machine: reserve it, extend or release it, and, as an admin, cordon it. -->
<script lang="ts">
  import type { Detail, Vm } from '../core/types'
  import { ask, reasonOf } from '../lib/api'
  import { isAllocation } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import HolderActs from './HolderActs.svelte'
  import Question from './Question.svelte'

  interface Props {
    machine: Detail
    /** It is a row of a machines file, and not a host. */
    listed: boolean
    vms: readonly Vm[]
    onreserve: (machine: string) => void
  }
  let { machine, listed, vms, onreserve }: Props = $props()

  let question: Question
  let reason = $state('')
  /** As it was when the dialog opened, so that another admin's change cannot turn the button around. */
  let opens = $state(false)

  /** With several, a button would not say which one it means. */
  const own = $derived(vms.filter((vm) => isAllocation(vm) && vm.subject === live.who?.subject))

  function askCordon(): void {
    opens = machine.cordoned
    reason = ''
    question.open()
  }

  async function submit(): Promise<string> {
    const body = opens || reason.trim() === '' ? {} : { reason: reason.trim() }
    return ask('POST', `/v1/machines/${encodeURIComponent(machine.name)}/${opens ? 'uncordon' : 'cordon'}`, body).then(() => '', reasonOf)
  }
</script>

<div class="acts">
  {#if own.length === 1 && own[0] !== undefined}<HolderActs vm={own[0]} />{/if}
  {#if listed && !own.some((vm) => vm.terms?.whole)}
    <Act class="slim" denied={denial(live.who, 'launch')} onpress={() => onreserve(machine.name)} aria-label="Reserve {machine.name}" data-reserve>Reserve…</Act>
  {/if}
  {#if live.has('admin')}
    <button class="button slim" onclick={askCordon} aria-label="{machine.cordoned ? 'Uncordon' : 'Cordon'} {machine.name}" data-cordon>{machine.cordoned ? 'Uncordon…' : 'Cordon…'}</button>
  {/if}
</div>
<Question bind:this={question} title="{opens ? 'Uncordon' : 'Cordon'} {machine.name}" verb={opens ? 'Uncordon' : 'Cordon'} {submit}>
  <p>
    {opens ? 'The machine takes new VMs again.' : 'The machine takes no new VMs. Those that it has stay.'}
    {#if !listed}This also applies to the listed machines that its node serves.{/if}
  </p>
  {#if !opens}<label>Reason, which everybody sees<input class="field" maxlength="200" autocomplete="off" bind:value={reason} /></label>{/if}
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
