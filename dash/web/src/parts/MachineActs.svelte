<!-- MachineActs - what a user can do with one machine: reserve it, extend or release it, and, as an admin, cordon it or declare it ready. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import type { Care, Detail, Vm } from '../core/types'
  import { ask } from '../lib/api'
  import { isAllocation } from '../lib/holding'
  import { keeperText, type Holdings } from '../lib/holdings'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import HolderActs from './HolderActs.svelte'
  import HoldingList from './HoldingList.svelte'
  import Question from './Question.svelte'
  import Reason from './Reason.svelte'

  interface Props {
    machine: Detail
    /** It is a row of a machines file, and not a host. */
    listed: boolean
    vms: readonly Vm[]
    /** Unlike its state, this also tells of a machine that is cordoned too. */
    care: Care | null
    teams: readonly string[]
    onreserve: (machine: string) => void
  }
  let { machine, listed, vms, care, teams, onreserve }: Props = $props()

  const EVERY_MS = 10_000

  let question: Question
  let ready: Question
  let reason = $state('')
  /** As it was when the dialog opened, so that another admin's change cannot turn the button around. */
  let opens = $state(false)

  const TEAMS_MS = 60_000
  const lane = new Resource<{ lanes: { why_not: string[] }[] }>(() => `/v1/timeline?limit=1&search=name%3D${machine.name}`)
  const teamNames = $derived(teams.join())
  $effect(() => (teamNames === '' ? undefined : untrack(() => lane.watch(TEAMS_MS))))
  const isServed = $derived(teamNames === '' || lane.value?.lanes[0]?.why_not.includes('team') === false)

  /** With several, a button would not say which one it means. */
  const own = $derived(vms.filter((vm) => isAllocation(vm) && vm.subject === live.who?.subject))

  /** A cordon takes a node's name for all machines of that node. */
  const isNode = $derived(live.members.some((member) => member.name === machine.name && member.slices.length > 0))

  const has = new Resource<Holdings>(() => `/v1/holdings?machine=${encodeURIComponent(machine.name)}`)
  const mayOpen = $derived(machine.cordoned && live.has('admin'))
  $effect(() => {
    has.value = null
    return mayOpen ? untrack(() => has.watch(EVERY_MS)) : undefined
  })
  const keeper = $derived(mayOpen && has.value !== null ? keeperText(has.value) : '')

  function post(act: string, body?: { reason?: string }): Promise<string> {
    return ask('POST', `/v1/machines/${encodeURIComponent(machine.name)}/${act}`, body).then(() => '', refusalText)
  }

  function askCordon(): void {
    opens = machine.cordoned
    reason = ''
    question.open()
    void has.refresh()
  }

  function submit(): Promise<string> {
    return post(opens ? 'uncordon' : 'cordon', opens || reason.trim() === '' ? {} : { reason: reason.trim() })
  }
</script>

<div class="acts">
  {#if own.length === 1 && own[0] !== undefined}<HolderActs vm={own[0]} />{/if}
  {#if listed && isServed && !machine.cordoned && !own.some((vm) => vm.terms?.whole)}
    <Act class="slim" denied={denial(live.who, 'launch')} onpress={() => onreserve(machine.name)} aria-label="Reserve {machine.name}" data-reserve>Reserve…</Act>
  {/if}
  {#if live.has('admin')}
    {#if care !== null}<button class="button slim" onclick={() => ready.open()} aria-label="Declare ready: {machine.name}">Declare ready…</button>{/if}
    {#if keeper !== ''}
      <p class="muted small" data-keeper>{keeper}</p>
    {:else if !mayOpen || has.value !== null || has.error !== ''}
      <button class="button slim" onclick={askCordon} aria-label="{machine.cordoned ? 'Uncordon' : 'Cordon'} {machine.name}" data-cordon>{machine.cordoned ? 'Uncordon…' : 'Cordon…'}</button>
    {/if}
  {/if}
</div>
<Question bind:this={question} title="{opens ? 'Uncordon' : 'Cordon'} {machine.name}" verb={opens ? 'Uncordon' : 'Cordon'} {submit}>
  <p>
    {opens ? 'The machine takes new VMs again.' : 'The machine takes no new VMs. Those that it has stay.'}
    {#if isNode}It has the name of its node, so this also applies to any listed machines that this node serves.{/if}
  </p>
  {#if !opens}
    <HoldingList heading="These bookings still start:" all={has.value?.holdings.filter(({ kind }) => kind === 'booking') ?? []} />
    <Reason title="Reason, which everybody sees" bind:value={reason} />
  {:else if has.value?.holdings.some((one) => one.closed_by_restore)}
    <p class="note warn">A restore has closed this machine. Make sure that nobody still works on it.</p>
  {/if}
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
  p[data-keeper] {
    flex-basis: 100%;
    order: 1;
  }
  .acts:empty {
    display: none;
  }
  .acts > :global(.button) {
    border-color: var(--line);
  }
</style>
