<!--
  Deploy - deploys an app from a git URL or an image. The page shows the plan first, and nothing starts before the
  user confirms it.
-->
<script lang="ts">
  import { changeApp, type AppChange } from '../lib/api'
  import { variablesOf } from '../lib/apps'
  import { live } from '../lib/live.svelte'
  import { vms } from '../lib/vms.svelte'

  const SCOPES = ['launch', 'run', 'read', 'destroy', 'exec']

  let kind = $state<'git' | 'image'>('git')
  let source = $state('')
  let branch = $state('')
  let name = $state('')
  let copies = $state(1)
  let port = $state<number | null>(null)
  let env = $state('')
  let secrets = $state('')
  let volumes = $state('')
  let invalid = $state('')
  /** What is under way, or was last. */
  let part = $state<'none' | 'plan' | 'deploy'>('none')
  let now = $state.raw<AppChange | null>(null)
  let plan = $state.raw<Readonly<Record<string, unknown>> | null>(null)
  let failed = $state('')
  let busy = $state(false)

  const text = (value: unknown): string => (typeof value === 'string' ? value : '')
  const lacks = $derived(SCOPES.filter((scope) => !live.has(scope)))
  const where = $derived(
    kind === 'image' ? { image: source.trim() } : { source: source.trim(), ...(branch.trim() === '' ? {} : { branch: branch.trim() }) },
  )
  const example = $derived(kind === 'git' ? 'https://git.example/you/app' : 'nginx:1.27')
  /** After a failure the settings can be corrected. */
  const editing = $derived(part === 'plan' || (!busy && failed !== ''))
  const done = $derived(part === 'deploy' && !busy && failed === '')
  const url = $derived(text(now?.result['url']))

  async function work(path: string, body: Record<string, unknown>): Promise<AppChange | null> {
    busy = true
    failed = ''
    now = null
    try {
      const end = await changeApp('POST', path, body, (told) => (now = told))
      if (end.code === 0) {
        return end
      }
      failed = end.error || (end.said.at(-1) ?? 'The operation failed.')
    } catch (thrown) {
      failed = thrown instanceof Error ? thrown.message : String(thrown)
    } finally {
      busy = false
    }
    return null
  }
  async function look(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    part = 'plan'
    plan = null
    const end = await work('/v1/apps/plan', where)
    plan = end?.result ?? null
    name = text(plan?.['name'])
    copies = Number(plan?.['count'] ?? 1)
  }
  async function deploy(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    let settings: Record<string, unknown>
    try {
      settings = { env: variablesOf('Variables', env), secrets: variablesOf('Secrets', secrets) }
    } catch (thrown) {
      invalid = thrown instanceof Error ? thrown.message : String(thrown)
      return
    }
    const mounts = volumes.split('\n').map((line) => line.trim()).filter((line) => line !== '')
    invalid = ''
    part = 'deploy'
    if ((await work('/v1/apps', { ...where, ...settings, name, copies, volumes: mounts, ...(port === null ? {} : { port }) })) !== null) {
      secrets = ''
    }
    vms.refresh()
  }
  /** The plan described another source. */
  function forget(): void {
    part = 'none'
    plan = null
  }
</script>

{#snippet step(title: string, state: 'done' | 'now' | 'fail' | 'turn' | 'later', answer: string)}
  <span class="dot" aria-hidden="true">{state === 'done' ? '✓' : state === 'fail' ? '✕' : state === 'now' ? '…' : ''}</span>
  <h2>
    {title}<span class="hidden-text">
      {{ done: ': done', fail: ': failed', now: ': in progress', turn: ': needs input', later: ': pending' }[state]}</span
    >
  </h2>
  {#if answer !== ''}<p class="say">{answer}</p>{/if}
{/snippet}
{#snippet lines()}
  {#if now !== null && now.said.length > 0}<pre class="say small" data-said>{now.said.slice(-12).join('\n')}</pre>{/if}
{/snippet}

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/apps">Apps</a> /</nav>
<div class="head"><h1 tabindex="-1">Deploy an app</h1></div>
{#if live.who !== null && lacks.length > 0}
  <p class="note warn">Your token lacks the scope "{lacks.join('", "')}". Deploy from the command line, or sign in with another token.</p>
{/if}
<form class="ask" onsubmit={(event) => void look(event)}>
  <fieldset class="line" disabled={busy}>
    <legend class="hidden-text">Source</legend>
    <label><input type="radio" name="kind" value="git" bind:group={kind} onchange={forget} /> Git repository</label>
    <label><input type="radio" name="kind" value="image" bind:group={kind} onchange={forget} /> Image</label>
  </fieldset>
  <label for="source">{kind === 'git' ? 'Git repository URL' : 'Image in a public registry'}</label>
  <div class="line">
    <input
      id="source"
      class="field"
      type={kind === 'git' ? 'url' : 'text'}
      required
      pattern={kind === 'git' ? 'https://.+' : undefined}
      placeholder={example}
      autocomplete="off"
      autocapitalize="off"
      spellcheck="false"
      readonly={busy}
      bind:value={source}
      oninput={forget}
    />
    {#if kind === 'git'}
      <input class="field branch" placeholder="branch" aria-label="Branch (optional)" autocomplete="off" autocapitalize="off" spellcheck="false" readonly={busy} bind:value={branch} oninput={forget} />
    {/if}
    <button class="button" class:main={plan === null} disabled={busy || lacks.length > 0}>{plan === null ? 'Check' : 'Check again'}</button>
  </div>
</form>
{#if part === 'none'}
  <p class="muted small gap">The app starts only after you confirm. To deploy a local directory, run <code>flyrpc deploy</code> there.</p>
{:else}
  <ol aria-live="polite">
    <li>
      {@render step(kind === 'git' ? 'Clone the repository' : 'Check the image name', plan !== null ? 'done' : busy ? 'now' : 'fail', failed !== '' && part === 'plan' ? failed : '')}
      {#if part === 'plan' && plan === null}{@render lines()}{/if}
    </li>
    {#if plan !== null && kind === 'git'}
      <li>
        {@render step('Detect the app', 'done', `${String(plan['found'])}. Runs ${text(plan['start']) || text(plan['image']) || 'as a static site'}.`)}
        {#if Array.isArray(plan['notes']) && plan['notes'].length > 0}
          <ul class="say small muted">{#each plan['notes'] as note (note)}<li>{note}</li>{/each}</ul>
        {/if}
      </li>
    {/if}
    {#if plan !== null}
      <li>
        {@render step('Choose a name and settings', editing ? 'turn' : 'done', editing ? '' : name)}
        {#if editing}
          <form class="say fields" onsubmit={(event) => void deploy(event)}>
            <label>Name <input class="field" required pattern="[a-z0-9]([a-z0-9\-]*[a-z0-9])?" maxlength="63" bind:value={name} data-name /></label>
            <label>Replicas <input class="field" type="number" min="1" max="100" required bind:value={copies} /></label>
            <label>Port <input class="field" type="number" min="1" max="65535" placeholder="default" bind:value={port} /></label>
            <label class="whole">Variables, one per line <textarea class="field" rows="2" placeholder="LOG_LEVEL=info" autocapitalize="off" spellcheck="false" bind:value={env} data-env></textarea></label>
            <label class="whole">Secrets, one per line <textarea class="field" rows="2" placeholder="API_KEY=…" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={secrets} data-secrets></textarea></label>
            <label class="whole">Volumes, one per line <textarea class="field" rows="1" placeholder="data:/data" autocapitalize="off" spellcheck="false" bind:value={volumes} data-volumes></textarea></label>
            <p class="whole muted small">Variables apply to this deploy only. Later deploys keep the secrets and volumes.</p>
            {#if invalid !== ''}<p class="whole note bad" role="alert">{invalid}</p>{/if}
            <button class="button main">Deploy {name}</button>
          </form>
        {/if}
      </li>
    {/if}
    {#if part === 'deploy'}
      <li>
        {@render step('Install, start and check health', busy ? 'now' : done ? 'done' : 'fail', failed)}
        {#if !done}{@render lines()}{/if}
      </li>
      {#if done}
        <li data-live>
          {@render step('The app is live', 'done', '')}
          <p class="say fields">
            {#if url !== ''}<a class="button main" href={url} target="_blank" rel="noreferrer">Open {name}</a>{/if}
            <a class="button" href="/app/{name}">View details</a>
          </p>
        </li>
      {/if}
    {/if}
  </ol>
{/if}
<p class="same">Command line: <code>flyrpc deploy {source || example}</code></p>

<style>
  .ask {
    display: grid;
    gap: var(--s2);
    max-width: 40rem;
  }
  .line,
  .fields {
    display: flex;
    flex-wrap: wrap;
    align-items: end;
    gap: var(--s2) var(--s3);
  }
  .line .field {
    flex: 1;
    min-width: 12rem;
  }
  .line .branch {
    flex: 0 1 8rem;
    min-width: 6rem;
  }
  .fields label {
    display: grid;
    gap: var(--s1);
  }
  fieldset {
    margin: 0 0 var(--s2);
    padding: 0;
    border: 0;
  }
  .whole {
    flex-basis: 100%;
  }
  textarea {
    padding-block: var(--s2);
    color: inherit;
    font: inherit;
    resize: vertical;
  }
  .gap {
    margin-top: var(--s3);
  }
  .note {
    margin-bottom: var(--s4);
  }
  ol {
    max-width: 46rem;
    margin-top: var(--s6);
  }
  ol > li {
    display: grid;
    grid-template-columns: 26px minmax(0, 1fr);
    gap: var(--s1) var(--s3);
    padding-bottom: var(--s5);
  }
  .dot {
    display: grid;
    place-items: center;
    width: 24px;
    height: 24px;
    border: 1px solid var(--edge);
    border-radius: 50%;
    font-size: var(--t-small);
  }
  .say {
    grid-column: 2;
    min-width: 0;
    overflow-wrap: anywhere;
    white-space: pre-wrap;
  }
  .fields {
    white-space: normal;
  }
</style>
