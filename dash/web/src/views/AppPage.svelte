<!-- AppPage - one app: its state and actions, and a tab for each subject. -->
<script lang="ts">
  import { onMount, tick, untrack } from 'svelte'
  import Access from '../app/Access.svelte'
  import Data from '../app/Data.svelte'
  import Database from '../app/Database.svelte'
  import Destroy from '../app/Destroy.svelte'
  import Domains from '../app/Domains.svelte'
  import LastDeploy from '../app/LastDeploy.svelte'
  import Logs from '../app/Logs.svelte'
  import Metrics from '../app/Metrics.svelte'
  import MovedTags from '../app/MovedTags.svelte'
  import { Page } from '../app/page.svelte'
  import Options from '../app/Options.svelte'
  import Pending from '../app/Pending.svelte'
  import Ports from '../app/Ports.svelte'
  import Processes from '../app/Processes.svelte'
  import Protection from '../app/Protection.svelte'
  import RecentLog from '../app/RecentLog.svelte'
  import Releases from '../app/Releases.svelte'
  import Remarks from '../app/Remarks.svelte'
  import Rollout from '../app/Rollout.svelte'
  import Schedules from '../app/Schedules.svelte'
  import Source from '../app/Source.svelte'
  import { PENDING_TABS, placeOf, TABS } from '../app/tabs'
  import Tabs from '../app/Tabs.svelte'
  import Terminal from '../app/Terminal.svelte'
  import { logAddress } from '../app/times'
  import Variables from '../app/Variables.svelte'
  import Volumes from '../app/Volumes.svelte'
  import WrittenFiles from '../app/WrittenFiles.svelte'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import Act from '../parts/Act.svelte'
  import Address from '../parts/Address.svelte'
  import GitDeploy from '../parts/GitDeploy.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import StopStart from '../parts/StopStart.svelte'

  // the shell creates a new page for another name
  const name = untrack(() => route.id)
  const page = new Page(name)
  const RETRY_MS = 5000

  const tabs = $derived(page.app?.pending ? PENDING_TABS : TABS)
  const { tab, pane } = $derived(placeOf(route.query, tabs))
  const commands = $derived(page.database && pane.id === 'overview' ? ['status', 'databases update', 'databases password'] : pane.commands)
  const app = $derived(page.app)
  /** Changes when the settings do. Replica counts, and all settings of a pending app, change without a release. */
  const version = $derived(page.denied('run') !== '' ? undefined : app?.pending ? `revision ${page.detail?.revision}` : `${app?.release} ${page.detail?.processes.map((one) => one.count).join()}`)
  const mayRun = $derived(page.denied('run') === '')
  let heading: HTMLElement
  let logs: Logs | undefined = $state()
  let restarting: Question

  function restart(): Promise<string> {
    void page.run('Restarting replicas one at a time…', 'POST', `${page.path}/restart`)
    return Promise.resolve('')
  }
  async function showLog(sinceMs: number, untilMs: number): Promise<void> {
    route.go(logAddress(name, sinceMs, untilMs), true)
    await tick()
    logs?.focus()
  }

  onMount(() => page.watch())
  $effect(() => {
    if (version !== undefined) {
      untrack(() => void page.config.refresh())
    } else {
      page.config.value = null
    }
  })
  $effect(() => {
    const timer = page.config.error === '' ? 0 : window.setInterval(() => void page.config.refresh(), RETRY_MS)
    return () => window.clearInterval(timer)
  })
  $effect(() => {
    if (page.status.status === 404 && document.activeElement === document.body) {
      heading.focus() // the button that had the focus is gone
    }
  })
</script>

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/apps">Apps</a> / {#if app?.databaseOf}<a href="/app/{app.databaseOf}">{app.databaseOf}</a> /{/if}</nav>
<div class="head">
  <h1 tabindex="-1" bind:this={heading}>{name}</h1>
  {#if app?.pending}
    <p class="is">
      <span class="tag" role="status" data-state={app.look.word}><Shape tone={app.look.tone} />{app.look.word}</span>
      <span class="muted">owned by {app.owner}</span>
    </p>
    <div class="tools"><Act class="main" denied={page.denied('deploy')} onpress={() => route.go(`/deploy?app=${name}`)} data-deploy>Deploy…</Act></div>
  {:else if app !== null}
    <p class="is">
      <span class="tag" role="status" data-state={app.look.word}><Shape tone={app.look.tone} />{app.look.word}</span>
      <Address {app} />
      <span class="muted numbers">release {app.release}, {app.healthy} of {app.desired} healthy, owned by {app.owner}</span>
    </p>
    <div class="tools">
      <Act denied={page.blocked('run')} onpress={() => restarting.open()} data-restart>Restart…</Act>
      <StopStart {app} denied={page.blocked('run')} onchange={(action) => void page.run(`${action === 'stop' ? 'Stopping' : 'Starting'} ${name}…`, 'POST', `${page.path}/${action}`)} />
      {#if !page.database}<Act class="main" denied={page.denied('deploy')} onpress={() => route.go(`/app/${name}?tab=source&review=1`, true)} data-redeploy>Redeploy…</Act>{/if}
    </div>
  {/if}
</div>

{#if app !== null}<Tabs app={name} {tabs} {tab} {pane} />{/if}
<Rollout {page} pane={pane.id} />
{#key pane.id}<Remarks />{/key}
{#if app === null}
  <p class="muted gap">
    {#if page.status.status === 404}App not found. If it was destroyed, it may be in the <a href="/trash">trash</a>. <a href="/apps">All apps</a>{:else}{page.status.error || 'Loading the app…'}{/if}
  </p>
{:else}
  {#if page.status.error !== ''}<p class="note warn gap" role="status">The app's status could not be updated: {page.status.error}</p>{/if}
  {#if app.cause !== '' && app.rollout === 0 && !app.pending}<p class={['note gap', { warn: app.look.tone === 'warn' || app.look.tone === 'bad' }]}>{app.cause}</p>{/if}
  {#if page.denied('run') === '' && pane.id !== 'logs' && !app.pending}{#key app.release}<WrittenFiles {page} />{/key}{/if}
  {#if live.who !== null && page.denied('change') !== ''}
    <p class="muted small gap" data-rights>{page.denied('run') === '' ? 'You cannot change settings.' : 'Read-only.'} {page.denied('change')}</p>
  {/if}
  {#if !app.pending && (pane.id === 'overview' || pane.id === 'source')}<MovedTags {page} withUnknown={pane.id === 'source'} />{/if}
  <!-- A user who loses the app keeps nothing that a pane has read. -->
  {#key mayRun}<div class="tab">
    {#if app.pending && pane.id === 'overview'}<Pending {page} />
    {:else if app.pending && pane.id === 'access'}<Access {page} />
    {:else if pane.id === 'overview' && page.database}<Database {page} kind={page.database} /><Protection {page} /><Processes {page} /><RecentLog {page} />
    {:else if pane.id === 'overview'}
      <div class="glance">
        <div><Processes {page} /><RecentLog {page} /></div>
        <div><LastDeploy {page} /><Data {page} /><Protection {page} /></div>
      </div>
    {:else if pane.id === 'logs'}<Logs bind:this={logs} {page} />
    {:else if pane.id === 'metrics'}<Metrics {page} onselect={(sinceMs, untilMs) => void showLog(sinceMs, untilMs)} />
    {:else if pane.id === 'releases'}<Releases {page} />
    {:else if pane.id === 'source'}<Source {page} />{#if !page.database}<GitDeploy app={name} />{/if}
    {:else if pane.id === 'variables'}<Variables {page} />
    {:else if pane.id === 'access'}
      <Access {page} />
      {#if !page.database || app.entrances.some((one) => one.kind === 'domain')}<Domains {page} />{/if}
      <Ports {page} />
    {:else if pane.id === 'terminal'}<Terminal {page} />
    {:else if pane.id === 'settings'}<Options {page} /><Destroy {page} />
    {:else if pane.id === 'schedules'}<Schedules {page} />
    {:else}<Volumes {page} />{/if}
  </div>{/key}
{/if}
<p class="same">Command line: {#each commands as command, i (command)}{i > 0 ? ', ' : ''}<code>flyrpc {command} {name}</code>{/each}</p>

<Question bind:this={restarting} title="Restart {name}?" verb="Restart {name}" submit={restart}>
  <p>{app?.hasVolumes ? 'A process with a volume is unavailable until it has started again.' : 'All replicas restart, and their open connections end.'}</p>
  {#if app !== null && app.databaseUsers.length > 0}<p class="note warn">This database is used by {app.databaseUsers.join(', ')}, which cannot reach it meanwhile.</p>{/if}
</Question>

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
    min-width: 0;
    overflow-wrap: anywhere;
  }
  .gap {
    margin-top: var(--s4);
  }
  .tab > :global(.sect:first-child) {
    margin-top: var(--s5);
  }
  .glance {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 21rem;
    gap: 0 var(--s7);
  }
  .glance :global(.sect) {
    margin-top: var(--s5);
  }
  @media (max-width: 1180px) {
    .glance {
      grid-template-columns: minmax(0, 1fr);
    }
    .glance > div {
      display: contents;
    }
    .glance :global([data-last-deploy]) {
      order: -1;
    }
    .glance :global([data-recent-log]) {
      order: 1;
    }
  }
  @media (max-width: 760px) {
    .is {
      order: 0;
    }
    .tools > :global(.button) {
      flex: 1;
      padding: 0 6px;
      font-size: var(--t-small);
    }
  }
</style>
