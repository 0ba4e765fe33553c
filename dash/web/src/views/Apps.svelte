<!-- Apps - what was deployed, the unwell first; the list changes by itself. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { changeApp } from '../lib/change'
  import { apps } from '../lib/apps.svelte'
  import { count, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import type { Notice } from '../lib/progress'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import AppTable from '../parts/AppTable.svelte'
  import CreateApp from '../parts/CreateApp.svelte'
  import Steps from '../parts/Steps.svelte'
  import StopStart from '../parts/StopStart.svelte'
  import UnlistedApps from '../parts/UnlistedApps.svelte'

  /** The apps that this page is stopping or starting. */
  let changing = $state.raw<readonly string[]>([])
  let failed = $state('')
  let notices = $state.raw<readonly Notice[]>([])

  onMount(() => apps.watch())

  const all = $derived(apps.all)
  const q = $derived(route.get('q').trim().toLowerCase())
  const shown = $derived(q === '' ? all : all.filter((app) => app.name.includes(q)))
  const unwell = $derived(all.filter((app) => app.look.tone === 'bad' || app.look.tone === 'warn').length)

  async function change(name: string, action: 'stop' | 'start'): Promise<void> {
    changing = [...changing, name]
    failed = ''
    notices = []
    try {
      const end = await changeApp('POST', `/v1/apps/${name}/${action}`, undefined, () => undefined)
      notices = end.notices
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
    <a class="button" href="/trash" data-trash>Trash</a>
    <CreateApp />
    <a class="button main" href="/deploy">Deploy an app</a>
  </div>
</div>

<div aria-live="polite">
  {#if failed !== ''}<p class="note bad" data-failed>{failed}</p>{/if}
  {#if notices.length > 0}<Steps {notices} state="done" />{/if}
  {#if apps.error !== ''}<p class="note warn">The list could not be updated: {apps.error}</p>{/if}
</div>
{#if live.who !== null && !live.has('read')}
  <p class="note warn">This token lacks the scope "read": apps cannot be listed.</p>
{:else if apps.loaded && all.length === 0}
  <div class="none">
    <h2>No apps yet</h2>
    <p class="muted">Deploy a git repository, an image, a directory or a Compose file.</p>
    <p><a class="button" href="/deploy">Choose a source</a></p>
  </div>
{:else}
  <AppTable apps={shown} none={apps.loaded ? `No app matches “${route.get('q')}”.` : 'Loading apps…'}>
    {#snippet action(app)}
      <StopStart
        {app}
        slim
        denied={denial(live.who, 'run', app) || (app.pending ? 'The app has no release yet.' : changing.includes(app.name) || app.rollout !== 0 ? 'Another change of this app is in progress.' : '')}
        onchange={(what) => void change(app.name, what)}
      />
    {/snippet}
  </AppTable>
{/if}
<UnlistedApps />
<p class="same">Command line: <code>flyrpc apps</code>, <code>flyrpc apps create</code>, <code>flyrpc deploy</code></p>

<style>
  .note {
    margin-bottom: var(--s4);
  }
  .none {
    display: grid;
    gap: var(--s3);
    max-width: 32rem;
    padding-top: var(--s5);
  }
</style>
