<!-- AppPage - one app: its state and actions, and a tab for each subject. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte'
  import Databases from '../app/Databases.svelte'
  import Domains from '../app/Domains.svelte'
  import Logs from '../app/Logs.svelte'
  import Metrics from '../app/Metrics.svelte'
  import MovedTags from '../app/MovedTags.svelte'
  import { Page } from '../app/page.svelte'
  import Ports from '../app/Ports.svelte'
  import Processes from '../app/Processes.svelte'
  import Releases from '../app/Releases.svelte'
  import Rollout from '../app/Rollout.svelte'
  import Schedules from '../app/Schedules.svelte'
  import Source from '../app/Source.svelte'
  import Terminal from '../app/Terminal.svelte'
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
  const TABS = [
    { id: '', title: 'Status', commands: ['ps', 'logs'] },
    { id: 'source', title: 'Source', commands: ['deploy --plan --name', 'deploy --name'] },
    { id: 'releases', title: 'Releases', commands: ['releases', 'rollback'] },
    { id: 'variables', title: 'Variables', commands: ['env list', 'secrets list'] },
    { id: 'network', title: 'Network', commands: ['domains list', 'apps set'] },
    { id: 'schedules', title: 'Schedules', commands: ['apps show', 'apps set'] },
    { id: 'volumes', title: 'Volumes', commands: ['apps show', 'apps set'] },
    { id: 'terminal', title: 'Terminal', commands: ['exec', 'run'] },
  ] as const

  const tab = $derived(TABS.find((one) => one.id === route.get('tab')) ?? TABS[0])
  const app = $derived(page.app)
  const release = $derived(page.denied('run') === '' ? app?.release : undefined)
  let heading: HTMLElement
  let destroying: Question
  let logs: Logs | undefined = $state()
  let withDatabases = $state(false)

  function askToDestroy(): void {
    withDatabases = false
    destroying.open()
  }

  onMount(() => page.watch())
  $effect(() => {
    if (release !== undefined) {
      untrack(() => void page.config.refresh())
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

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/apps">Apps</a> /</nav>
<div class="head">
  <h1 tabindex="-1" bind:this={heading}>{name}</h1>
  {#if app !== null}
    <p class="is">
      <span class="tag" role="status" data-state={app.look.word}><Shape tone={app.look.tone} />{app.look.word}</span>
      <Address {app} />
      <span class="muted numbers">release {app.release}, {app.healthy} of {app.desired} healthy, owned by {app.owner}</span>
    </p>
    <div class="tools">
      <Act class="danger" denied={page.denied('destroy')} onpress={askToDestroy} data-destroy>Destroy…</Act>
      <Act denied={page.blocked('run')} onpress={() => void page.run('Restarting replicas one at a time…', 'POST', `${page.path}/restart`)} data-restart>Restart</Act>
      <StopStart {app} denied={page.blocked('run')} onchange={(action) => void page.run(`${action === 'stop' ? 'Stopping' : 'Starting'} ${name}…`, 'POST', `${page.path}/${action}`)} />
      <Act class="main" denied={page.denied('deploy')} onpress={() => route.go(`/app/${name}?tab=source&review=1`, true)} data-redeploy>Redeploy…</Act>
    </div>
  {/if}
</div>

<Rollout {page} />
{#if app === null}
  <p class="muted gap">
    {#if page.status.status === 404}App not found. <a href="/apps">All apps</a>{:else}{page.status.error || 'Loading the app…'}{/if}
  </p>
{:else}
  {#if page.status.error !== ''}<p class="note warn gap" role="status">The app's status could not be updated: {page.status.error}</p>{/if}
  {#if app.cause !== '' && app.rollout === 0}<p class="note gap" class:warn={app.look.tone === 'warn' || app.look.tone === 'bad'}>{app.cause}</p>{/if}
  {#if app.hostLoss !== ''}<p class={app.exposed ? 'note warn gap' : 'muted small gap'} data-host-loss>{app.hostLoss}</p>{/if}
  <MovedTags {page} />
  {#if page.denied('run') === ''}{#key app.release}<WrittenFiles {page} />{/key}{/if}
  {#if live.who !== null && page.denied('change') !== ''}
    <p class="muted small gap" data-rights>{page.denied('run') === '' ? 'You cannot change settings.' : 'Read-only.'} {page.denied('change')}</p>
  {/if}
  <nav class="subjects" aria-label="Sections of the app">
    {#each TABS as one (one.id)}
      <a href="/app/{name}{one.id === '' ? '' : `?tab=${one.id}`}" aria-current={one === tab ? 'page' : undefined} data-tab={one.id || 'status'} data-in-place>{one.title}</a>
    {/each}
  </nav>
  <div class="tab">
    {#if tab.id === ''}
      <Processes {page} />
      <Databases {page} />
      <Metrics {page} onselect={(sinceMs, untilMs) => logs?.show(sinceMs, untilMs)} />
      <Logs bind:this={logs} {page} />
    {:else if tab.id === 'source'}<Source {page} />
    {:else if tab.id === 'releases'}<Releases {page} /><GitDeploy app={name} />
    {:else if tab.id === 'variables'}<Variables {page} />
    {:else if tab.id === 'network'}<Domains {page} /><Ports {page} />
    {:else if tab.id === 'schedules'}<Schedules {page} />
    {:else if tab.id === 'terminal'}<Terminal {page} />
    {:else}<Volumes {page} />{/if}
  </div>
{/if}
<p class="same">Command line: <code>flyrpc {tab.commands[0]} {name}</code>, <code>flyrpc {tab.commands[1]} {name}</code></p>

<Question bind:this={destroying} title="Destroy {name}?" verb="Destroy {name}" danger submit={() => page.change(`Destroying ${name}…`, 'DELETE', page.path, withDatabases ? { with_databases: true } : undefined)}>
  <p>This destroys all replicas. The last release and its secrets stay in the trash for up to seven days, and are then deleted. Volumes are kept.</p>
  {#if app !== null && app.databases.length > 0}
    <label class="check"><input type="checkbox" bind:checked={withDatabases} data-with-databases /> Also destroy its own databases: {app.databases.join(', ')}</label>
  {/if}
  {#if app !== null && app.sharedDatabases.length > 0}<p class="muted small">These databases stay, because other apps use them too: {app.sharedDatabases.join(', ')}</p>{/if}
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
  .subjects {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--s5);
    margin-top: var(--s4);
    border-bottom: 1px solid var(--line);
  }
  .subjects a {
    padding: var(--s3) 0;
    color: var(--soft);
    text-decoration: none;
  }
  .subjects a:hover,
  .subjects [aria-current] {
    color: var(--text);
  }
  .subjects [aria-current] {
    box-shadow: inset 0 -2px var(--link);
  }
  .tab > :global(.sect:first-child) {
    margin-top: var(--s5);
  }
  @media (max-width: 760px) {
    .is {
      order: 0;
    }
    .subjects {
      display: grid;
      grid-template-columns: repeat(4, 1fr);
      gap: 0;
      border-bottom: 0;
      text-align: center;
    }
    .subjects a {
      border-bottom: 1px solid var(--line);
    }
    .tools > :global(.button) {
      flex: 1;
      padding: 0 6px;
      font-size: var(--t-small);
    }
  }
</style>
