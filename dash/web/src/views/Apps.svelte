<!-- Apps - what was deployed, the unwell first; the list changes by itself. -->
<script lang="ts">
  import { appsOf } from '../lib/apps'
  import { age, count, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import { vms } from '../lib/vms.svelte'
  import Command from '../parts/Command.svelte'
  import Shape from '../parts/Shape.svelte'

  const all = $derived(appsOf(vms.all))
  const q = $derived(route.get('q').trim().toLowerCase())
  const shown = $derived(q === '' ? all : all.filter((app) => app.name.includes(q)))
  const unwell = $derived(all.filter((app) => app.look.tone === 'bad' || app.look.tone === 'warn').length)

  function where(machines: readonly string[]): string {
    const each = [...new Set(machines)]
    return each.length > 2 ? `${each.slice(0, 2).join(', ')} and ${each.length - 2} more` : each.join(', ')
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

{#if live.who !== null && !live.has('read')}
  <p class="note warn">This token lacks the scope "read": apps cannot be listed.</p>
{:else if vms.loaded && all.length === 0}
  <div class="none">
    <h2>No apps yet</h2>
    <p class="muted">Deploy from a git URL, or run this command in the app's directory:</p>
    <Command text="flyrpc deploy" />
  </div>
{:else}
  <table class="rows">
    <thead>
      <tr>
        <th scope="col">App</th><th scope="col" class="wide state">State</th><th scope="col" class="wide on">Machine</th>
        <th scope="col" class="wide right release">Release</th><th scope="col" class="wide right age">Updated</th>
      </tr>
    </thead>
    <tbody>
      {#each shown as app (app.name)}
        {@const loud = app.look.tone === 'bad' || app.look.tone === 'warn'}
        <tr data-app={app.name}>
          <td>
            <a class="name cut" href="/app/{app.name}" title={app.name}>{app.name}</a>
            {#if app.why !== ''}<span class="muted small cut" title={app.why}>{app.why}</span>{/if}
            <span class="below muted small">
              <span class="tag" class:loud><Shape tone={app.look.tone} />{app.look.word}</span>
              <span>{plural(app.copies.length, 'replica')}, {age(live.now - app.changedMs)}</span>
            </span>
          </td>
          <td class="wide"><span class="tag" class:loud><Shape tone={app.look.tone} />{app.look.word}</span></td>
          <td class="wide muted"><span class="cut">{where(app.copies.map((vm) => vm.machine))}</span></td>
          <td class="wide right numbers muted">{app.release}</td>
          <td class="wide right numbers muted">{age(live.now - app.changedMs)} ago</td>
        </tr>
      {:else}
        <tr><td colspan="5" class="muted">{vms.loaded ? `No app matches “${route.get('q')}”.` : 'Loading apps…'}</td></tr>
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
    width: 130px;
  }
  .on {
    width: 210px;
  }
  .release {
    width: 84px;
  }
  .age {
    width: 104px;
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
      gap: var(--s3);
      margin-top: 2px;
    }
  }
</style>
