<!-- AppTable - apps as rows with their address, replicas and traffic. On a small screen, each app is a short block. -->
<script lang="ts">
  import { untrack, type Snippet } from 'svelte'
  import { get } from '../lib/api'
  import { withDatabasesBelow, type App } from '../lib/apps'
  import { plural } from '../lib/format'
  import { ceiling, pathOf, trafficOf, type Metrics, type Traffic } from '../lib/metrics'
  import { poll } from '../lib/poll'
  import Address from './Address.svelte'
  import Shape from './Shape.svelte'

  interface Props {
    apps: readonly App[]
    /** Shown while there are none. */
    none: string
    /** Adds the columns for the release and for this button. */
    action?: Snippet<[App]>
  }
  let { apps, none, action }: Props = $props()

  const POINTS = 30
  const EVERY_MS = 10_000
  /** Of one request, whose address must stay short. */
  const BATCH = 20
  const keyOf = (app: { owner: string; name: string }): string => `${app.owner}/${app.name}`
  const keys = $derived(apps.map(keyOf).sort().join(' '))
  let traffic = $state.raw<Readonly<Record<string, Traffic | null>>>({})
  let error = $state('')

  async function read(wanted: readonly string[]): Promise<number> {
    try {
      for (let i = 0; i < wanted.length; i += BATCH) {
        const names = wanted.slice(i, i + BATCH).map(encodeURIComponent).join()
        const metrics = await get<Metrics>(`/v1/metrics?apps=${names}&range=1h&points=${POINTS}`)
        traffic = { ...traffic, ...Object.fromEntries(metrics.apps.map((app) => [keyOf(app), trafficOf(app)])) }
      }
      error = ''
    } catch (thrown) {
      traffic = {}
      error = thrown instanceof Error ? thrown.message : String(thrown)
    }
    return EVERY_MS
  }
  $effect(() => {
    const wanted = keys === '' ? [] : keys.split(' ')
    return untrack(() => poll(() => read(wanted)))
  })
</script>

<table class={['rows', { full: action !== undefined }]}>
  <thead>
    <tr>
      <th scope="col">App</th><th scope="col" class="state">State</th><th scope="col" class="healthy">Healthy</th>
      <th scope="col" class="traffic">Traffic, last hour</th>
      {#if action !== undefined}
        <th scope="col" class="right release">Release</th><th scope="col" class="action"><span class="hidden-text">Stop or start</span></th>
      {/if}
    </tr>
  </thead>
  <tbody>
    {#each withDatabasesBelow(apps) as app (keyOf(app))}
      {const loud = $derived(app.look.tone === 'bad' || app.look.tone === 'warn')}
      {const seen = $derived(traffic[keyOf(app)])}
      <tr data-app={app.name}>
        <td class={['app', { database: app.databaseOf !== '' }]}>
          <a class="name cut" href="/app/{app.name}" title={app.name}>{app.name}</a>
          {#if app.databaseOf !== ''}<span class="muted small cause">database of {app.databaseOf}</span>{/if}
          <span class="small address"><Address {app} /></span>
          {#if action !== undefined && app.cause !== ''}<span class="muted small cause">{app.cause}</span>{/if}
        </td>
        <td><span class={['tag', { loud }]}><Shape tone={app.look.tone} />{app.look.word}</span></td>
        <td class={['numbers', { muted: !loud }]} data-healthy>{app.healthy} of {app.desired}<span class="narrow">&nbsp;healthy</span></td>
        <td class="seen" data-traffic>
          {#if seen === null || (!seen?.amount && (app.ports === 'private' || app.ports + app.url === ''))}<span class="muted small"><span class="narrow">traffic&nbsp;</span>not measured</span>
          {:else if seen}
            <span class="tag">
              <svg viewBox="0 0 {seen.values.length} 100" preserveAspectRatio="none" aria-hidden="true">
                <path class="base" d="M0 100H{seen.values.length}" /><path d={pathOf(seen.values, ceiling(seen.values, 0.1))} />
              </svg>
              <span class="small numbers figures">
                <span class="muted">{plural(seen.amount, seen.unit)}</span>
                {#if seen.errors > 0}<span class="errors">{plural(seen.errors, 'error')}</span>{/if}
              </span>
            </span>
          {:else}<span class="muted small" title={error || undefined}>{error !== '' ? 'unavailable' : ''}</span>{/if}
        </td>
        {#if action !== undefined}
          <td class="right numbers muted release">{app.release}</td>
          <td class="right action">{@render action(app)}</td>
        {/if}
      </tr>
    {:else}
      <tr><td colspan={action === undefined ? 4 : 6} class="muted">{none}</td></tr>
    {/each}
  </tbody>
</table>

<style>
  table {
    table-layout: fixed;
  }
  .state {
    width: 120px;
  }
  .full .state {
    width: 176px;
  }
  td > .tag {
    white-space: normal;
  }
  .healthy,
  th.release {
    width: 76px;
  }
  .traffic {
    width: 196px;
  }
  th.action {
    width: 88px;
  }
  .rows td.app {
    padding-block: 6px;
  }
  table.rows tbody td.database {
    padding-left: var(--s4);
  }
  .address {
    display: flex;
  }
  .address > :global(a) {
    padding-block: 3px;
  }
  .app > .name {
    min-height: 24px;
    margin-bottom: -2px;
    line-height: 24px;
  }
  .address:has(:global(*)) {
    margin-top: 2px;
  }
  .cause {
    display: block;
    overflow-wrap: anywhere;
  }
  .loud {
    color: var(--text);
    font-weight: 600;
  }
  .seen svg {
    flex: none;
    width: 60px;
    height: 20px;
    overflow: visible;
    fill: none;
    stroke: var(--taken);
    stroke-width: 1.5;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  path {
    vector-effect: non-scaling-stroke;
  }
  .base {
    stroke: var(--line);
    stroke-width: 1;
  }
  .figures {
    display: grid;
  }
  .errors {
    color: var(--bad);
    font-weight: 600;
  }
  .narrow {
    display: none;
  }
  @media (max-width: 1000px) {
    table,
    tbody {
      display: block;
    }
    thead,
    td.release {
      display: none;
    }
    tbody {
      border-top: 1px solid var(--line);
    }
    tr {
      position: relative;
      display: flex;
      flex-wrap: wrap;
      align-items: center;
      gap: 2px var(--s3);
      padding: var(--s2) 0 var(--s3);
      border-bottom: 1px solid var(--line-soft);
    }
    table.rows tbody td {
      height: auto;
      padding: 0;
      border: 0;
      font-size: var(--t-small);
    }
    table.rows td.app {
      flex-basis: 100%;
      min-width: 0;
      font-size: var(--t-text);
    }
    table.full td.app {
      padding-right: 5rem;
    }
    td.action {
      position: absolute;
      top: var(--s3);
      right: 0;
    }
    .narrow {
      display: inline;
    }
    .seen svg {
      display: none;
    }
    .figures {
      display: flex;
      gap: var(--s3);
    }
  }
</style>
