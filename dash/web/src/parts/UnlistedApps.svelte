<!--
  UnlistedApps - names the apps without a release that the list leaves out. Several users may have such an app under one
  name, which then leads to only one page, so each app can be destroyed here.
-->
<script lang="ts">
  import { reasonOf } from '../lib/api'
  import { changeApp, failureOf } from '../lib/change'
  import type { App } from '../lib/apps'
  import { apps } from '../lib/apps.svelte'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import Question from './Question.svelte'

  const unlisted = $derived(apps.known.filter((app) => !app.listed))
  let chosen = $state.raw<App | null>(null)
  let question: Question

  function hasPage(app: App): boolean {
    const isOwn = app.owner === live.who?.subject
    const isContested = apps.known.some((other) => other !== app && other.name === app.name && other.holdsName)
    return isContested ? isOwn && app.holdsName : isOwn || app.holdsName
  }
  async function destroy(): Promise<string> {
    const error = await changeApp('DELETE', `/v1/apps/${chosen?.name}`, { owner: chosen?.owner }, () => undefined).then(failureOf, reasonOf)
    await apps.refresh()
    return error
  }
</script>

{#if unlisted.length > 0}
  <section class="sect" aria-labelledby="unlisted-title" data-unlisted>
    <div class="bar"><h2 id="unlisted-title">Without a release</h2></div>
    <ul class="items">
      {#each unlisted as app (`${app.owner}/${app.name}`)}
        <li>
          <div class="what">
            <span>{#if hasPage(app)}<a href="/app/{app.name}">{app.name}</a>{:else}{app.name}{/if}, owned by {app.owner}</span>
            <span class="muted small">{app.events[0]?.did}</span>
          </div>
          <div class="acts"><Act class="slim danger" denied={denial(live.who, 'destroy', app)} onpress={() => ((chosen = app), question.open())}>Destroy {app.name}…</Act></div>
        </li>
      {/each}
    </ul>
  </section>
{/if}
<Question bind:this={question} title="Destroy {chosen?.name} of {chosen?.owner}?" verb="Destroy {chosen?.name}" danger submit={destroy}>
  <p>Its variables and secrets stay in the trash for up to seven days. Its databases are kept.</p>
</Question>
