<!--
  VmPage - one VM: how it is, what it takes, what it prints, and what it went through. After a launch
  the answer itself is shown at once; the owner's word follows.
-->
<script lang="ts">
  import { untrack } from 'svelte'
  import { apiUrl } from '../core/early'
  import type { Change, Vm } from '../core/types'
  import { ApiError, deleteLog, oneVm, vmSaid } from '../lib/api'
  import { groupsOf } from '../lib/bookings'
  import { causeText } from '../lib/ends'
  import { history } from '../lib/history_api'
  import { age, bytes, stamp } from '../lib/format'
  import { clock } from '../lib/holding'
  import { launcher } from '../lib/launcher.svelte'
  import { lifeOf, saidOf, type Said } from '../lib/life'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { extendDenial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import { cpuText, vmLook, vmReason, whyText } from '../lib/status'
  import { vmTrouble } from '../lib/trouble'
  import { vms } from '../lib/vms.svelte'
  import Act from '../parts/Act.svelte'
  import Controls from '../parts/Controls.svelte'
  import Destroy from '../parts/Destroy.svelte'
  import Extend from '../parts/Extend.svelte'
  import Life from '../parts/Life.svelte'
  import Log from '../parts/Log.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import Usage from '../parts/Usage.svelte'
  import VmFacts from '../parts/VmFacts.svelte'
  import Awaited from '../plan/Awaited.svelte'
  import BookingActs from '../plan/BookingActs.svelte'
  import ShareActs from '../plan/ShareActs.svelte'

  const SAID_MAX = 1000

  // one page is one VM: the shell makes it anew for another id
  const id = untrack(() => route.id)

  let destroy: Destroy
  let extend: Extend
  let heading: HTMLElement
  let vm = $state.raw<Vm | null>(untrack(() => vms.get(id) ?? null))
  let error = $state.raw<ApiError | null>(null)
  let refused = $state.raw<ApiError | null>(null)
  let destroyedMs = $state(0)
  let said = $state.raw<readonly Said[]>([])

  let past = $state.raw<readonly Change[]>([])

  const heard = $derived(live.changes.filter((change) => change.vm === (vm?.id ?? id)))
  const gone = $derived(
    heard.find((change) => change.type === 'vm_destroyed' || (change.type === 'vm_unbooked' && change.by !== ''))?.timeMs ?? (vm?.destroyedMs || destroyedMs),
  )
  const status = $derived(gone > 0 ? 'destroyed' : (vm?.state ?? ''))
  const ending = $derived([...heard, ...past].find((change) => change.type === 'vm_destroyed' || change.type === 'vm_unbooked'))
  const wasBooking = $derived(status === 'booked' || ending?.type === 'vm_unbooked')
  const booking = $derived(vm !== null && status === 'booked' ? groupsOf([vm])[0] : undefined)
  const look = $derived((gone === 0 && vm !== null && status !== 'failed' ? vmTrouble(vm) : null) ?? vmLook(status, vmReason(vm)))
  const ended = $derived(status === 'stopped' || status === 'failed')
  const launchedHere = $derived(launcher.state === 'launched' && launcher.vm === vm?.id)
  const runs = $derived(vm !== null && vm.program !== null && gone === 0)
  /** Why its program can only be looked at from afar. */
  const barred = $derived(
    !live.has('run')
      ? 'This token lacks the scope "run", so you cannot start or stop the VM or read its log.'
      : vm !== null && vm.subject !== live.who?.subject && !live.has('admin')
        ? `This VM belongs to ${vm.subject}. You need the scope "admin" to manage it or read its log.`
        : '',
  )
  const near = $derived(runs && barred === '')

  /** Only the cluster's policy lets a user end another's allocation. */
  const isOthers = $derived(vm !== null && vm.program === null && gone === 0 && vm.subject !== live.who?.subject && !live.has('admin'))
  const policy = new Resource<{ destroy_policy: string }>(() => '/v1/quotas')
  $effect(() => {
    if (isOthers) {
      void policy.refresh()
    }
  })
  const mayEnd = $derived(!isOthers || (policy.value?.destroy_policy === 'everyone' && vm?.terms?.maintenance !== true))

  // answers may overtake each other: only that to the last question counts
  let asked = 0
  async function read(): Promise<void> {
    const turn = ++asked
    try {
      const now = await oneVm(id)
      if (turn === asked) {
        vm = now
        error = null
      }
    } catch (thrown) {
      if (turn === asked) {
        error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', false, 0)
      }
    }
  }
  function hear(more: readonly Said[]): void {
    said = [...said, ...more].slice(-SAID_MAX)
  }

  function onDestroyed(): void {
    destroyedMs = Date.now()
    heading.focus() // the button that had it is gone
  }

  // what the stream tells of it is short: its owner knows the rest
  const latest = $derived(heard[0]?.seq ?? 0)
  $effect(() => {
    void latest
    void live.resyncs
    void live.absent
    void reserving.deeds
    untrack(() => void read())
  })
  // what happened before this page was opened; without it, what was heard since
  const known = $derived(vm?.id ?? (error?.status === 404 ? id : ''))
  $effect(() => {
    void latest
    if (known !== '' && live.has('watch')) {
      void history({ vm: known }).then(
        // answers may overtake each other
        ({ changes }) => (past = (changes[0]?.seq ?? 0) < (past[0]?.seq ?? 0) ? past : changes),
        () => undefined,
      )
    }
  })
  // the log that follows begins with its last lines: what was said before them comes apart
  $effect(() => {
    if (near) {
      void vmSaid(id).then((lines) => hear(lines.flatMap((line) => saidOf(line) ?? [])))
    }
  })

  let deleting: Question
  /** Counts deletions of the log, after each of which the page reads the log again. */
  let deleted = $state(0)
  async function emptyLog(): Promise<string> {
    await deleteLog(vm?.id ?? id)
    deleted++
    return ''
  }
</script>

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/vms">VMs</a> /</nav>
<div class="head facts">
  <h1 tabindex="-1" bind:this={heading}>{vm?.name || (vm?.id ?? id)}</h1>
  {#if vm !== null}
    <span class="mono small muted">{vm.id}</span>
    <p class="is">
      <span class="tag" role="status" data-state={status}><Shape tone={look.tone} />{gone > 0 && wasBooking ? (ending?.kind === 'left_time' ? 'moved' : 'cancelled') : look.word}</span>
      {#if gone === 0 && status !== 'stopped' && whyText(vm) !== ''}<strong>{whyText(vm)}</strong>{/if}
      {#if gone === 0 && vm.program !== null && vm.program.url !== ''}
        <a href={vm.program.url} target="_blank" rel="noreferrer" data-url>{vm.program.url.replace(/^https?:\/\//, '')}</a>
      {:else if gone === 0 && vm.program?.address}
        <span class="muted numbers" data-address>{vm.program.address}, on the cluster's own network</span>
      {/if}
      <span class="muted numbers">
        {cpuText(vm)} and {bytes(vm.memory)} on <a href="/machine/{vm.machine}">{vm.machine}</a>, {live.region(vm.region)?.city || vm.region}
      </span>
      <span class="muted numbers" title={stamp(vm.createdMs)}>
        {launchedHere ? `launched in ${Math.round(launcher.tookMs)} ms` : vm.createdMs === 0 ? '' : `${wasBooking ? 'booked' : 'launched'} ${age(live.now - vm.createdMs)} ago`}
      </span>
    </p>
    <div class="tools">
      {#if near}<Controls {vm} onchanged={(now) => (vm = now)} onrefused={(why) => (refused = why)} />{/if}
      {#if booking !== undefined}
        <BookingActs group={booking} isUnguarded={mayEnd} onmoved={(now) => route.go(`/vm/${now.id}`)} />
      {:else if gone === 0 && vm.program === null}
        <ShareActs {vm} ontaken={(now) => route.go(`/vm/${now.id}`)} />
        <Act denied={extendDenial(live.who, vm.subject)} onpress={() => vm !== null && extend.ask(vm)} data-extend>Extend…</Act>
      {/if}
      {#if gone === 0 && booking === undefined && mayEnd}
        <button
          class="button danger"
          disabled={!live.has('destroy')}
          title={live.has('destroy') ? undefined : 'This token lacks the scope "destroy".'}
          onclick={() => vm !== null && destroy.ask(vm)}>{vm.terms?.reserved ? 'Release…' : 'Destroy…'}</button
        >
      {/if}
    </div>
  {/if}
</div>

<div aria-live="assertive">
  {#if refused !== null}<p class="note bad">{refused.message} <span class="muted">{refused.hint}</span></p>{/if}
</div>
{#if vm === null && ending !== undefined && error?.replacedBy === ''}
  {const cause = $derived(causeText(past.find(({ type }) => type === ending.type) ?? ending, live.who?.subject ?? ''))}
  <p class="note" data-forgotten>{ending.name} on <a href="/machine/{ending.machine}">{ending.machine}</a> ended at {clock(ending.timeMs, live.now)}{cause && `, because ${cause}`}. The cluster has only its history now.</p>
{:else if error !== null && (gone === 0 || error.status !== 404)}
  <p class="note bad" role="alert">
    {error.message}
    {#if error.replacedBy !== ''}A drain has replaced it with <a href="/vm/{error.replacedBy}">{error.replacedBy}</a>.
    {:else if error.hint !== ''}<span class="muted">{error.hint}</span>{/if}
    <button class="button slim" onclick={() => void read()}>Retry</button>
  </p>
{/if}

{#if vm !== null}
  {#if wasBooking}
    <p class="muted gap">{gone > 0 ? 'This booking never started.' : `This ${vm.terms?.maintenance ? 'maintenance' : 'booking'} keeps the machine for a later time, and becomes a reservation then.`}</p>
  {:else if vm.program === null}
    <p class="muted gap">This VM runs no program: it is an allocation that {gone > 0 ? 'reserved' : 'reserves'} {cpuText(vm)} and {bytes(vm.memory)}.</p>
  {:else if gone === 0 && barred !== ''}
    <p class="muted gap" data-why>{barred}</p>
  {/if}
  <VmFacts {vm} {gone} {past} />
  {#if status === 'started' && vm.terms?.reserved}<div class="gap"><Awaited machine={vm.machine} /></div>{/if}

  {#if near}
    <section class="sect" aria-label="Resource usage">
      {#if ended}<p class="muted">No metrics: the program has exited.</p>{:else}<Usage {vm} />{/if}
    </section>
    <section class="sect" aria-labelledby="log-title">
      <div class="bar">
        <h2 id="log-title">Log</h2>
        <a href={apiUrl(`/v1/vms/${vm.id}/logs`)} download="{vm.name || 'vm'}-{vm.id}.log" target="_self" data-download>Download the log</a>
        <button class="button slim" onclick={() => deleting.open()}>Delete the log…</button>
      </div>
      {#key deleted}<Log vm={vm.id} onsaid={(one) => hear([one])} />{/key}
    </section>
  {/if}

  <section class="sect" aria-labelledby="life-title">
    <div class="bar"><h2 id="life-title">Timeline</h2></div>
    <Life steps={lifeOf(vm, said, past.length > 0 ? past : heard, gone)} />
  </section>
{:else if error === null}
  <p class="muted" role="status">Loading the VM…</p>
{/if}
<p class="same">
  Command line: <code>flyrpc status {vm?.id ?? id}</code>{#if near}, <code>flyrpc stats {vm?.id} -f</code>,
    <code>flyrpc logs {vm?.id} -f</code>{/if}
</p>
<Destroy bind:this={destroy} ondestroyed={onDestroyed} />
<Extend bind:this={extend} onextended={(now) => (vm = now)} />

<Question bind:this={deleting} title="Delete the log?" verb="Delete the log" danger submit={emptyLog}>
  <p>This permanently deletes the VM's log. The program keeps running.</p>
</Question>

<style>
  .head {
    margin-bottom: var(--s2);
  }
  /* below the buttons, and above them on a small screen */
  .is {
    order: 1;
    display: flex;
    flex-basis: 100%;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s1) var(--s4);
    overflow-wrap: anywhere;
  }
  .note {
    margin-bottom: var(--s4);
  }
  .tools > :global(.slim) {
    min-height: var(--control);
    padding-inline: 14px;
    font-size: inherit;
  }
  .gap {
    margin-top: var(--s5);
  }
  @media (max-width: 760px) {
    .is {
      order: 0;
    }
  }
</style>
