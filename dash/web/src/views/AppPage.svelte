<!-- AppPage - one app: how it is, its copies with what they take and print, and the releases behind it. -->
<script lang="ts">
  import { onMount, tick, untrack } from 'svelte'
  import { changeApp, deleteLog, type AppChange } from '../lib/api'
  import { apps } from '../lib/apps.svelte'
  import { plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import { vms } from '../lib/vms.svelte'
  import Log from '../parts/Log.svelte'
  import Releases from '../parts/Releases.svelte'
  import Shape from '../parts/Shape.svelte'
  import StopStart from '../parts/StopStart.svelte'
  import Usage from '../parts/Usage.svelte'
  import VmTable from '../parts/VmTable.svelte'

  // one page is one app: the shell makes it anew for another name
  const name = untrack(() => route.id)

  let heading: HTMLElement
  let question: HTMLDialogElement
  let asks = $state<'size' | 'destroy' | 'log'>('size')
  let copies = $state(1)
  let memory = $state<number | null>(null)

  /** What is being done, in words; "": nothing. */
  let doing = $state('')
  let now = $state.raw<AppChange | null>(null)
  let failed = $state('')

  onMount(() => apps.watch())

  // as in the API, the name means the user's own app before another user's
  const namesakes = $derived(apps.all.filter((one) => one.name === name))
  const app = $derived(namesakes.find((one) => one.owner === live.who?.subject) ?? namesakes[0])
  const replicas = $derived(apps.replicas.get(name)?.filter((vm) => vm.subject === app?.owner) ?? [])
  const mine = $derived(app !== undefined && apps.mayUse(app))
  const may = $derived(app !== undefined && apps.mayChange(app))
  let chosen = $state('')
  const shown = $derived(replicas.find((vm) => vm.id === chosen) ?? replicas[0])

  const url = $derived(app?.url ?? '')

  async function change(what: string, method: 'POST' | 'DELETE', path: string | null, body?: Record<string, unknown>): Promise<void> {
    doing = what
    failed = ''
    now = null
    question.close()
    try {
      const end = await changeApp(method, path === null ? '/v1/apps' : `/v1/apps/${name}${path}`, body, (told) => (now = told))
      failed = end.code === 0 ? '' : end.error || (end.said.at(-1) ?? 'The operation failed.')
    } catch (thrown) {
      failed = thrown instanceof Error ? thrown.message : String(thrown)
    }
    await apps.refresh()
    doing = ''
    vms.refresh()
  }
  async function ask(what: 'size' | 'destroy' | 'log'): Promise<void> {
    asks = what
    copies = app?.count ?? 1
    memory = null
    await tick() // the first of its fields has the focus
    question.showModal()
  }
  /** Counts the logs that were deleted: what is shown is asked for anew. */
  let deleted = $state(0)
  async function emptyLog(): Promise<void> {
    failed = ''
    question.close()
    try {
      await deleteLog(shown?.id ?? '')
      deleted++
    } catch (thrown) {
      failed = thrown instanceof Error ? thrown.message : String(thrown)
    }
  }
  async function answer(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    if (asks === 'destroy') {
      await change(`Destroying ${name}…`, 'DELETE', '')
      heading.focus()
    } else if (asks === 'log') {
      await emptyLog()
    } else {
      await change(`Scaling ${name}…`, 'POST', '/scale', { copies, ...(memory === null ? {} : { memory_mb: memory }) })
    }
  }
</script>

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/apps">Apps</a> /</nav>
<div class="head facts">
  <h1 tabindex="-1" bind:this={heading}>{name}</h1>
  {#if app !== undefined}
    <p class="is">
      <span class="tag" role="status" data-state={app.look.word}><Shape tone={app.look.tone} />{app.look.word}</span>
      {#if url !== ''}<a href={url} target="_blank" rel="noreferrer" data-url>{url.replace(/^https?:\/\/|\/$/g, '')}</a>{/if}
      <span class="muted numbers">release {app.release}, {app.healthy} of {app.desired} healthy, owned by {app.owner}</span>
      {#if app.ports !== ''}<span class="muted numbers" data-ports>{app.ports}</span>{/if}
    </p>
    {#if may}
      <div class="tools">
        <button class="button" disabled={doing !== ''} onclick={() => void change('Restarting replicas one at a time…', 'POST', '/restart')}>Restart</button>
        <button class="button" disabled={doing !== ''} onclick={() => void ask('size')}>Scale…</button>
        <StopStart {app} busy={doing !== ''} onchange={(action) => void change(`${action === 'stop' ? 'Stopping' : 'Starting'} ${name}…`, 'POST', `/${action}`)} />
        {#if app.owner === live.who?.subject || live.has('admin')}
          <button class="button danger" disabled={doing !== ''} onclick={() => void ask('destroy')}>Destroy…</button>
        {/if}
      </div>
    {/if}
  {/if}
</div>

<div aria-live="polite">
  {#if doing !== ''}
    <p class="note" data-doing><strong>{doing}</strong> <span class="muted">{now?.said.at(-1) ?? ''}</span></p>
  {:else if failed !== ''}
    <p class="note bad" data-failed>{failed}</p>
    {#if now !== null && now.said.length > 0}<pre class="last small">{now.said.slice(-20).join('\n')}</pre>{/if}
  {/if}
  {#if apps.error !== ''}<p class="note warn">The app's status could not be updated: {apps.error}</p>{/if}
</div>

{#if app === undefined}
  <p class="muted gap">
    {#if !apps.loaded}Loading apps…{:else}App not found. <a href="/apps">All apps</a>{/if}
  </p>
{:else}
  {#if app.cause !== ''}<p class="note" class:warn={app.look.tone === 'warn' || app.look.tone === 'bad'}>{app.cause}</p>{/if}
  {#if live.who !== null && !mine}
    <p class="muted gap">Read-only: the app belongs to {app.owner}, or your token lacks the scope "run".</p>
  {/if}
  <section class="sect" aria-labelledby="copies-title">
    <div class="bar"><h2 id="copies-title">Replicas</h2><span class="muted small">{plural(replicas.length, 'replica')}</span></div>
    <VmTable vms={replicas} none="No replicas." full />
  </section>
  {#if mine && shown !== undefined}
    <section class="sect" aria-labelledby="log-title">
      <div class="bar">
        <h2 id="log-title">Metrics and logs</h2>
        {#if replicas.length > 1}
          <select class="field" aria-label="Replica" value={shown.id} onchange={(event) => (chosen = event.currentTarget.value)}>
            {#each replicas as vm (vm.id)}<option value={vm.id}>{vm.id} on {vm.machine}</option>{/each}
          </select>
        {/if}
        <a href="/v1/vms/{shown.id}/logs" download="{name}-{shown.id}.log" target="_self" data-download>Download the log</a>
        <button class="button" onclick={() => void ask('log')}>Delete the log…</button>
      </div>
      {#key `${shown.id} ${String(deleted)}`}
        {#if shown.state === 'started'}<Usage vm={shown} />{/if}
        <Log vm={shown.id} onsaid={() => undefined} />
      {/key}
    </section>
  {/if}
  <section class="sect" aria-labelledby="releases-title">
    <div class="bar"><h2 id="releases-title">Releases</h2><span class="muted small">the last three deploys are kept for rollback</span></div>
    <Releases
      app={name}
      now={app.release}
      busy={!may || doing !== ''}
      onupdate={(source, branch) =>
        void change('Deploying the latest commit…', 'POST', null, { source, name, ...(branch === '' ? {} : { branch }) })}
      onback={(release) => void change(`Rolling back to release ${release}…`, 'POST', '/rollback', { release })}
    />
  </section>
{/if}
<p class="same">
  Command line: <code>flyrpc ps {name}</code>, <code>flyrpc logs {name} -f</code>, <code>flyrpc rollback {name}</code>
</p>

<dialog bind:this={question} aria-labelledby="question-title">
  <form onsubmit={(event) => void answer(event)}>
    {#if asks === 'destroy'}
      <h2 id="question-title">Destroy {name}?</h2>
      <p>This destroys all replicas and deletes the app's releases. Volumes are kept.</p>
    {:else if asks === 'log'}
      <h2 id="question-title">Delete the log?</h2>
      <p>This permanently deletes the replica's log. The replica keeps running.</p>
    {:else}
      <h2 id="question-title">Scale {name}</h2>
      <label>Replicas <input class="field" type="number" min="0" max="100" required bind:value={copies} /></label>
      <label>Memory per replica (MB) <input class="field" type="number" min="16" placeholder="unchanged" bind:value={memory} /></label>
    {/if}
    <div class="buttons">
      <button type="button" class="button" onclick={() => question.close()}>Cancel</button>
      <button class="button {asks === 'size' ? 'main' : 'danger solid'}">
        {asks === 'destroy' ? `Destroy ${name}` : asks === 'log' ? 'Delete the log' : 'Scale'}
      </button>
    </div>
  </form>
</dialog>

<style>
  .head {
    margin-bottom: var(--s2);
  }
  .is {
    order: 1;
    display: flex;
    flex-basis: 100%;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s1) var(--s4);
    overflow-wrap: anywhere;
  }
  .gap,
  .note {
    margin-top: var(--s4);
  }
  .last {
    max-height: 16rem;
    margin-top: var(--s2);
    overflow: auto;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  dialog p,
  label {
    margin-top: var(--s4);
  }
  label {
    display: grid;
    gap: var(--s1);
  }
  .buttons {
    display: flex;
    justify-content: flex-end;
    gap: var(--s2);
    margin-top: var(--s5);
  }
  @media (max-width: 760px) {
    .is {
      order: 0;
    }
  }
</style>
