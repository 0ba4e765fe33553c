<!-- AppPage - one app: its state and actions, and a tab for each subject. -->
<script lang="ts">
  import { onMount, tick, untrack } from 'svelte'
  import Data from '../app/Data.svelte'
  import Destroy from '../app/Destroy.svelte'
  import Domains from '../app/Domains.svelte'
  import LastDeploy from '../app/LastDeploy.svelte'
  import Logs from '../app/Logs.svelte'
  import Metrics from '../app/Metrics.svelte'
  import MovedTags from '../app/MovedTags.svelte'
  import { Page } from '../app/page.svelte'
  import Options from '../app/Options.svelte'
  import Ports from '../app/Ports.svelte'
  import Processes from '../app/Processes.svelte'
  import Reach from '../app/Reach.svelte'
  import RecentLog from '../app/RecentLog.svelte'
  import Releases from '../app/Releases.svelte'
  import Rollout from '../app/Rollout.svelte'
  import Schedules from '../app/Schedules.svelte'
  import Source from '../app/Source.svelte'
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
  import Shape from '../parts/Shape.svelte'
  import StopStart from '../parts/StopStart.svelte'

  // the shell creates a new page for another name
  const name = untrack(() => route.id)
  const page = new Page(name)
  const RETRY_MS = 5000
  const TABS = [
    { id: '', title: 'Overview', commands: ['status', 'ps'] },
    { id: 'logs', title: 'Logs', commands: ['logs', 'logs -f'] },
    { id: 'metrics', title: 'Metrics', commands: ['status', 'ps'] },
    { id: 'releases', title: 'Releases', commands: ['releases', 'rollback'] },
    { id: 'source', title: 'Source', commands: ['deploy --plan --name', 'deploy --name'] },
    { id: 'variables', title: 'Variables', commands: ['env list', 'secrets list'] },
    { id: 'network', title: 'Network', commands: ['domains list', 'apps set'] },
    { id: 'volumes', title: 'Volumes', commands: ['apps show', 'apps set'] },
    { id: 'terminal', title: 'Terminal', commands: ['exec', 'run'] },
    { id: 'settings', title: 'Settings', commands: ['apps set', 'apps destroy'] },
  ] as const

  /** Earlier versions had the log on the first tab, and a tab for schedules. */
  const wanted = $derived(route.get('tab').replace('schedules', 'settings') || (route.get('since') + route.get('q') === '' ? '' : 'logs'))
  const tab = $derived(TABS.find((one) => one.id === wanted) ?? TABS[0])
  const app = $derived(page.app)
  const release = $derived(page.denied('run') === '' ? app?.release : undefined)
  let heading: HTMLElement
  let logs: Logs | undefined = $state()

  async function showLog(sinceMs: number, untilMs: number): Promise<void> {
    route.go(logAddress(name, sinceMs, untilMs), true)
    await tick()
    logs?.focus()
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
      <Act denied={page.blocked('run')} onpress={() => void page.run('Restarting replicas one at a time…', 'POST', `${page.path}/restart`)} data-restart>Restart</Act>
      <StopStart {app} denied={page.blocked('run')} onchange={(action) => void page.run(`${action === 'stop' ? 'Stopping' : 'Starting'} ${name}…`, 'POST', `${page.path}/${action}`)} />
      <Act class="main" denied={page.denied('deploy')} onpress={() => route.go(`/app/${name}?tab=source&review=1`, true)} data-redeploy>Redeploy…</Act>
    </div>
  {/if}
</div>

<Rollout {page} />
{#if app === null}
  <p class="muted gap">
    {#if page.status.status === 404}App not found. If its first deploy has failed, <a href="/deploy?app={name}">deploy it again</a>, with a database if it needs one. <a href="/apps">All apps</a>{:else}{page.status.error || 'Loading the app…'}{/if}
  </p>
{:else}
  {#if page.status.error !== ''}<p class="note warn gap" role="status">The app's status could not be updated: {page.status.error}</p>{/if}
  {#if app.cause !== '' && app.rollout === 0}<p class="note gap" class:warn={app.look.tone === 'warn' || app.look.tone === 'bad'}>{app.cause}</p>{/if}
  {#if page.denied('run') === ''}{#key app.release}<WrittenFiles {page} />{/key}{/if}
  {#if live.who !== null && page.denied('change') !== ''}
    <p class="muted small gap" data-rights>{page.denied('run') === '' ? 'You cannot change settings.' : 'Read-only.'} {page.denied('change')}</p>
  {/if}
  <nav class="subjects" aria-label="Sections of the app">
    {#each TABS as one (one.id)}
      <a href="/app/{name}{one.id === '' ? '' : `?tab=${one.id}`}" aria-current={one === tab ? 'page' : undefined} data-tab={one.id || 'overview'} data-in-place>{one.title}</a>
    {/each}
  </nav>
  <MovedTags {page} withUnknown={tab.id === 'source'} />
  <div class="tab">
    {#if tab.id === ''}
      <div class="glance">
        <div><Processes {page} /><RecentLog {page} /></div>
        <div><LastDeploy {page} /><Data {page} /></div>
      </div>
    {:else if tab.id === 'logs'}<Logs bind:this={logs} {page} />
    {:else if tab.id === 'metrics'}<Metrics {page} onselect={(sinceMs, untilMs) => void showLog(sinceMs, untilMs)} />
    {:else if tab.id === 'source'}<Source {page} />
    {:else if tab.id === 'releases'}<Releases {page} /><GitDeploy app={name} />
    {:else if tab.id === 'variables'}<Variables {page} />
    {:else if tab.id === 'network'}<Reach {page} /><Domains {page} /><Ports {page} />
    {:else if tab.id === 'settings'}<Options {page} /><Schedules {page} /><Destroy {page} />
    {:else if tab.id === 'terminal'}<Terminal {page} />
    {:else}<Volumes {page} />{/if}
  </div>
{/if}
<p class="same">Command line: <code>flyrpc {tab.commands[0]} {name}</code>, <code>flyrpc {tab.commands[1]} {name}</code></p>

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
    .subjects {
      display: grid;
      grid-template-columns: repeat(5, 1fr);
      gap: 0;
      font-size: var(--t-small);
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
