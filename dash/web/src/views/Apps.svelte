<!-- Apps - what was deployed, the unwell first; the list changes by itself. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { changeApp } from '../lib/api'
  import { apps } from '../lib/apps.svelte'
  import { count, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import Command from '../parts/Command.svelte'
  import Shape from '../parts/Shape.svelte'
  import StopStart from '../parts/StopStart.svelte'

  /** The apps that this page is stopping or starting. */
  let changing = $state.raw<readonly string[]>([])
  let failed = $state('')

  onMount(() => apps.watch())

  const all = $derived(apps.all)
  const q = $derived(route.get('q').trim().toLowerCase())
  const shown = $derived(q === '' ? all : all.filter((app) => app.name.includes(q)))
  const unwell = $derived(all.filter((app) => app.look.tone === 'bad' || app.look.tone === 'warn').length)

  function where(machines: readonly string[]): string {
    const each = [...new Set(machines)]
    return each.length > 2 ? `${each.slice(0, 2).join(', ')} and ${each.length - 2} more` : each.join(', ')
  }
  async function change(name: string, action: 'stop' | 'start'): Promise<void> {
    changing = [...changing, name]
    failed = ''
    try {
      const end = await changeApp('POST', `/v1/apps/${name}/${action}`, undefined, () => undefined)
      failed = end.code === 0 ? failed : `${name}: ${end.error}`
    } catch (thrown) {
      failed = `${name}: ${thrown instanceof Error ? thrown.message : String(thrown)}`
    }
    await apps.refresh()
    changing = changing.filter((one) => one !== name)
  }
</script>

<div class="head">
  <h1 tabindex="-1">Apps</h1>
  <p class="muted numbers">
    {#if all.length > 0}{plural(all.length, 'app')}{unwell > 0 ? `, ${count(unwell)} unhealthy` : ''}{/if}
  </p>
  <div class="tools">
    <input
      class="field"
      type="search"
      placeholder="Find an app  /"
      aria-label="Find an app"
      autocomplete="off"
      data-filter
      value={route.get('q')}
      oninput={(event) => route.set('q', event.currentTarget.value)}
    />
    <a class="button main" href="/deploy">Deploy an app</a>
  </div>
</div>

<div aria-live="polite">
  {#if failed !== ''}<p class="note bad" data-failed>{failed}</p>{/if}
  {#if apps.error !== ''}<p class="note warn">The list could not be updated: {apps.error}</p>{/if}
</div>
{#if live.who !== null && !live.has('read')}
  <p class="note warn">This token lacks the scope "read": apps cannot be listed.</p>
{:else if apps.loaded && all.length === 0}
  <div class="none">
    <h2>No apps yet</h2>
    <p class="muted">Deploy from a git URL or an image, or run this command in the app's directory:</p>
    <Command text="flyrpc deploy" />
  </div>
{:else}
  <table class="rows">
    <thead>
      <tr>
        <th scope="col">App</th><th scope="col" class="wide state">State</th><th scope="col" class="wide healthy">Healthy</th>
        <th scope="col" class="wide on">Machine</th><th scope="col" class="wide right release">Release</th>
        <th scope="col" class="action"><span class="hidden-text">Stop or start</span></th>
      </tr>
    </thead>
    <tbody>
      {#each shown as app (`${app.owner}/${app.name}`)}
        {@const loud = app.look.tone === 'bad' || app.look.tone === 'warn'}
        <tr data-app={app.name}>
          <td>
            <a class="name cut" href="/app/{app.name}" title={app.name}>{app.name}</a>
            {#if app.cause !== ''}<span class="muted small cause">{app.cause}</span>{/if}
            <span class="below muted small">
              <span class="tag" class:loud><Shape tone={app.look.tone} />{app.look.word}</span>
              <span>{app.healthy} of {app.desired} healthy</span>
            </span>
          </td>
          <td class="wide"><span class="tag" class:loud><Shape tone={app.look.tone} />{app.look.word}</span></td>
          <td class="wide numbers" class:muted={!loud} data-healthy>{app.healthy} of {app.desired}</td>
          <td class="wide muted"><span class="cut">{where(apps.replicas.get(app.name)?.map((vm) => vm.machine) ?? [])}</span></td>
          <td class="wide right numbers muted">{app.release}</td>
          <td class="right action">
            {#if apps.mayUse(app)}
              <StopStart {app} slim busy={changing.includes(app.name)} onchange={(action) => void change(app.name, action)} />
            {/if}
          </td>
        </tr>
      {:else}
        <tr><td colspan="6" class="muted">{apps.loaded ? `No app matches “${route.get('q')}”.` : 'Loading apps…'}</td></tr>
      {/each}
    </tbody>
  </table>
{/if}
<p class="same">Command line: <code>flyrpc apps</code>, <code>flyrpc deploy</code></p>

<style>
  table {
    table-layout: fixed;
  }
  .state {
    width: 184px;
  }
  .healthy {
    width: 88px;
  }
  .on {
    width: 18%;
  }
  .release {
    width: 84px;
  }
  .action {
    width: 92px;
  }
  .cause {
    display: block;
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .note {
    margin-bottom: var(--s4);
  }
  .loud {
    color: var(--text);
    font-weight: 600;
  }
  .none {
    display: grid;
    gap: var(--s3);
    max-width: 32rem;
    padding-top: var(--s5);
  }
  .below {
    display: none;
  }
  @media (max-width: 760px) {
    .wide,
    th {
      display: none;
    }
    .rows tbody td {
      padding: 11px 0;
    }
    .below {
      display: flex;
      flex-wrap: wrap;
      gap: 0 var(--s3);
      margin-top: 2px;
    }
  }
</style>
