<!--
  Deploy - deploys an app from a git URL, an image, an upload or a pasted Compose file. The page shows the plan first,
  and nothing starts before the user confirms it.
-->
<script lang="ts">
  import { onMount, tick, untrack } from 'svelte'
  import { deployCommand } from '../app/command'
  import { expectedOf } from '../app/expected'
  import { pasted } from '../app/pasted.svelte'
  import Remarks from '../app/Remarks.svelte'
  import { errorsIn } from '../app/source'
  import CodeField from '../editor/CodeField.svelte'
  import { reasonOf } from '../lib/api'
  import { causeOf, changeApp, failureOf, type AppChange } from '../lib/change'
  import { apps } from '../lib/apps.svelte'
  import { bytes, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import { tar } from '../lib/tar'
  import type { Upload } from '../lib/upload'
  import Audiences from '../parts/Audiences.svelte'
  import ComposePlan, { type Service } from '../parts/ComposePlan.svelte'
  import DeploySettings from '../parts/DeploySettings.svelte'
  import GitDeploy from '../parts/GitDeploy.svelte'
  import Steps from '../parts/Steps.svelte'
  import Summary from '../parts/Summary.svelte'
  import UploadPicker from '../parts/UploadPicker.svelte'

  const KINDS = { git: 'Git repository', image: 'Image', upload: 'Upload', compose: 'Compose file' } as const
  const READS = { git: 'Clone the repository', image: 'Check the image name', upload: 'Read the files', compose: 'Read the Compose file' } as const
  const COMPOSE_EXAMPLE = 'services:\n  web:\n    image: nginx:1.27\n    ports: ["8080:80"]'
  const NAME = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/
  /** The app that the user came from. */
  const target = untrack(() => (NAME.test(route.get('app')) ? route.get('app') : ''))
  /** The version of that app's source, if this upload is a redeploy. */
  const again = untrack(() => route.get('again'))

  let kind = $state<keyof typeof KINDS>(again !== '' ? 'upload' : untrack(() => pasted.compose) === '' ? 'git' : 'compose')
  let upload = $state.raw<Upload | null>(null)
  /** How much of the archive has been sent. */
  let sent = $state(1)
  let source = $state('')
  let branch = $state('')
  let subdirectory = $state('')
  /** The settings that choose between a program and a Compose project in the same source. */
  let chosenKind = $state.raw<Readonly<Record<string, unknown>>>({})
  let name = $state(target)
  /** The user has typed the name, so no plan may replace it. */
  let isNamed = $state(false)
  /** Counts the deployed apps that the user has left for another source, which begins with an empty form. */
  let round = $state(0)
  let checking: AbortController | null = null
  let form: DeploySettings | undefined = $state()
  /** What is under way, or was last. */
  let part = $state<'none' | 'plan' | 'deploy'>('none')
  let now = $state.raw<AppChange | null>(null)
  let plan = $state.raw<Readonly<Record<string, unknown>> | null>(null)
  let failed = $state('')
  let busy = $state(false)
  /** The last deploy was not the app's first. */
  let replaces = $state(false)
  let asking: HTMLElement | undefined
  let steps: HTMLElement | undefined = $state()
  let outcome: HTMLElement | undefined = $state()
  let choices: HTMLElement | undefined = $state()

  const text = (value: unknown): string => (typeof value === 'string' ? value : '')
  const texts = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : [])
  const denied = $derived(denial(live.who, 'deploy'))
  const example = $derived(kind === 'git' ? 'https://git.example/you/app' : 'nginx:1.27')
  const services = $derived(Array.isArray(plan?.['services']) ? (plan['services'] as Service[]) : null)
  const unsupported = $derived(texts(plan?.['unsupported']))
  const expected = $derived(expectedOf(plan ?? {}, null))
  const ready = $derived(plan !== null && unsupported.length === 0)
  const alternative = $derived((plan?.['alternative'] ?? null) as { kind: 'compose' | 'program'; compose_files?: string[] } | null)
  const existing = $derived(apps.all.find((one) => one.name === name && !one.pending))
  /** After a failure the settings can be corrected. */
  const editing = $derived(part === 'plan' || (!busy && failed !== ''))
  const done = $derived(part === 'deploy' && !busy && failed === '')
  /** Why nothing runs after the deploy. Empty: the replicas have passed their health check. */
  const idle = $derived(now?.notices.find((one) => one.code === 'no_replicas')?.text ?? '')
  const url = $derived(existing?.url ?? '')
  const hasDirectory = $derived(kind === 'git' || kind === 'upload')
  const command = $derived(deployCommand(kind === 'git' || kind === 'image' ? source.trim() || example : '', { branch: kind === 'git' ? branch : '', subdirectory: hasDirectory ? subdirectory : '', name }))

  onMount(() => {
    void apps.refresh()
    return () => {
      checking?.abort()
      if (pasted.deployed) {
        Object.assign(pasted, { compose: '', files: [], deployed: false })
      }
    }
  })

  async function work(path: string, settings: Record<string, unknown>, database = ''): Promise<AppChange | null> {
    const where = { git: { source: source.trim(), ...(branch.trim() === '' ? {} : { branch: branch.trim() }) }, image: { image: source.trim() }, upload: again !== '' && settings['name'] === target ? { source_version: again } : {}, compose: {} }[kind]
    const directory = hasDirectory && subdirectory.trim() !== '' ? { subdirectory: subdirectory.trim() } : {}
    busy = true
    failed = ''
    now = null
    try {
      if (database !== '') {
        failed = failureOf(await changeApp('POST', `/v1/apps/${name}/databases`, { kind: database, new_app: true }, (told) => (now = told)))
        if (failed !== '') {
          return null
        }
        now = null
      }
      const archive = kind === 'compose' ? tar([{ path: 'compose.yaml', text: pasted.compose }, ...pasted.files]) : kind === 'upload' ? upload?.archive : undefined
      sent = kind === 'upload' ? 0 : 1
      const end = await changeApp('POST', path, { ...where, ...directory, ...chosenKind, ...settings }, (told) => (now = told), { archive, sent: (fraction) => (sent = fraction), signal: checking?.signal })
      failed = failureOf(end)
      return failed === '' ? end : null
    } catch (thrown) {
      failed = reasonOf(thrown)
      return null
    } finally {
      busy = false
    }
  }
  async function look(event?: SubmitEvent): Promise<void> {
    event?.preventDefault()
    if (busy || denied !== '') {
      return
    }
    const wanted = isNamed && NAME.test(name) ? name : target || (kind === 'upload' && upload?.named === false ? upload.name : '')
    const { signal } = (checking = new AbortController())
    part = 'plan'
    plan = null
    plan = (await work('/v1/apps/plan', wanted === '' ? {} : { name: wanted }))?.result ?? null
    if (!isNamed) {
      name = text(plan?.['name']) || (kind === 'upload' && causeOf(now) === 'NEEDS_NAME' ? (upload?.name ?? '') : '') || name
    }
    // Without a name, the plan does not compare the source with an app that has another origin.
    if (wanted === '' && (plan === null ? causeOf(now) === 'NEEDS_NAME' && name !== '' : apps.all.some((one) => one.name === name))) {
      plan = null
      plan = (await work('/v1/apps/plan', { name }))?.result ?? null
    }
    checking = null
    if (signal.aborted) {
      forget()
    }
    await tick()
    ;(signal.aborted ? asking?.querySelector<HTMLElement>('[data-check]') : steps)?.focus()
  }
  async function deploy(settings: Record<string, unknown>, database: string): Promise<void> {
    replaces = existing !== undefined
    part = 'deploy'
    steps?.focus() // the button is about to disappear
    if ((await work('/v1/apps', settings['follow'] ? settings : { ...settings, ...expected.fields }, database)) !== null) {
      form?.forgetSecrets()
      pasted.deployed ||= kind === 'compose'
    } else {
      await tick() // the form has opened again, and has pushed the error down
      outcome?.focus({ preventScroll: true })
      outcome?.scrollIntoView({ block: 'start' })
    }
    await apps.refresh()
  }
  /** The plan described another source. */
  function forget(): void {
    if (done) {
      round++
      name = target
      isNamed = false
    }
    part = 'none'
    plan = null
    chosenKind = {}
  }
  function rename(typed: string): void {
    name = typed
    isNamed = true
  }
  function edited(): void {
    pasted.deployed = false
    forget()
  }
  function chooseKind(settings: Record<string, unknown>): void {
    chosenKind = settings
    void look()
  }
  function choose(chosen: Upload | null): void {
    upload = chosen
    forget()
    if (chosen !== null) {
      void look()
    }
  }
  async function addFile(event: MouseEvent & { currentTarget: HTMLElement }): Promise<void> {
    const form = event.currentTarget.closest('form')
    pasted.files.push({ path: pasted.files.some((file) => file.path === '.env') ? '' : '.env', text: '' })
    forget()
    await tick()
    form?.querySelector<HTMLElement>(`[data-path="${pasted.files.length - 1}"]`)?.focus()
  }
</script>

{#snippet step(title: string, state: 'done' | 'now' | 'fail' | 'turn' | 'later', answer: string)}
  <span class="dot {state}" aria-hidden="true">{state === 'done' ? '✓' : state === 'fail' ? '✕' : state === 'now' ? '…' : ''}</span>
  <h2>
    {title}<span class="hidden-text">
      {{ done: ': done', fail: ': failed', now: ': in progress', turn: ': needs input', later: ': pending' }[state]}</span
    >
  </h2>
  {#if answer !== ''}<p class="say">{answer}</p>{/if}
{/snippet}
{#snippet lines()}
  {#if now !== null}<div class="say"><Steps notices={now.notices} state={busy ? 'running' : failed === '' ? 'done' : 'failed'} error={failed} /></div>{/if}
{/snippet}
{#snippet progress()}
  {#if busy && now === null && kind === 'upload' && upload !== null}
    <p class="say small muted sending" aria-live="off" data-sending><progress value={sent} aria-label="Upload"></progress> Uploading {bytes(upload.archive.size)}</p>
  {/if}
{/snippet}
{#snippet credentials()}
  <p class="say small muted">A private source needs a credential: <a href="/settings" target="_blank" data-open-credentials>open Settings</a>.</p>
{/snippet}
{#snippet notes(all: readonly string[], look: string)}
  {#if all.length > 0}<ul class="say small {look}">{#each all as note, i (i)}<li>{note}</li>{/each}</ul>{/if}
{/snippet}

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/apps">Apps</a> /{#if target !== ''}&nbsp;<a href="/app/{target}">{target}</a> /{/if}</nav>
<div class="head"><h1 tabindex="-1">Deploy {target || 'an app'}</h1></div>
{#if live.who !== null && denied !== ''}<p class="note warn">{denied} Sign in with another token to deploy.</p>{/if}
<form class="ask" bind:this={asking} onsubmit={(event) => void look(event)}>
  <fieldset disabled={busy}>
    <legend class="hidden-text">Source</legend>
    {#each Object.entries(KINDS) as [value, title] (value)}
      <label><input type="radio" name="kind" {value} bind:group={kind} onchange={forget} /> {title}</label>
    {/each}
  </fieldset>
  {#if kind === 'compose'}
    <p>Contents of compose.yaml</p>
    <CodeField id="compose" path="compose.yaml" text={pasted.compose} example={COMPOSE_EXAMPLE} readonly={busy} errors={part === 'none' ? [] : errorsIn('compose.yaml', [failed, ...unsupported])} onedit={(typed) => ((pasted.compose = typed), edited())} />
    {#each pasted.files as file, i (file)}
      <div class="line file">
        <input class="field mono" required aria-label="Path of file {i + 1}" placeholder="conf/nginx.conf" autocomplete="off" autocapitalize="off" spellcheck="false" readonly={busy} bind:value={file.path} oninput={edited} data-path={i} />
        <button type="button" class="button" disabled={busy} aria-label="Remove file {i + 1}" onclick={() => (pasted.files.splice(i, 1), edited())}>Remove</button>
      </div>
      <textarea class="field mono" rows="4" aria-label="Contents of file {i + 1}" autocomplete="off" autocapitalize="off" spellcheck="false" readonly={busy} bind:value={file.text} oninput={edited} data-text={i}></textarea>
    {/each}
  {:else if kind === 'upload'}
    <UploadPicker {upload} {busy} onchoose={choose} />
  {:else}
    <label for="source">{kind === 'git' ? 'Git repository URL' : 'Image in a registry'}</label>
  {/if}
  <div class="line">
    {#if kind === 'git' || kind === 'image'}
      <input id="source" class="field" type="text" required placeholder={example} autocomplete="off" autocapitalize="off" spellcheck="false" readonly={busy} bind:value={source} oninput={forget} />
    {/if}
    {#if kind === 'git'}
      <input class="field branch" placeholder="branch" aria-label="Branch (optional)" autocomplete="off" autocapitalize="off" spellcheck="false" readonly={busy} bind:value={branch} oninput={forget} />
    {/if}
    {#if kind === 'git' || (kind === 'upload' && upload !== null)}
      <input class="field branch" placeholder="subdirectory" aria-label="Subdirectory (optional)" autocomplete="off" autocapitalize="off" spellcheck="false" readonly={busy} bind:value={subdirectory} oninput={forget} data-subdirectory />
    {/if}
    {#if isNamed && plan === null && !busy}
      <input class="field branch" placeholder="name" aria-label="Name of the app" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={name} data-kept-name />
    {/if}
    {#if kind !== 'upload' || (upload !== null && plan === null && !busy)}
      <button class={['button', { main: plan === null }]} aria-disabled={busy || denied !== ''} title={denied || undefined} data-check>{plan === null ? 'Check' : 'Check again'}</button>
    {/if}
    {#if busy && part === 'plan'}<button type="button" class="button" onclick={() => checking?.abort()} data-cancel-check>Cancel</button>{/if}
    {#if kind === 'compose'}<button type="button" class="button" disabled={busy} onclick={(event) => void addFile(event)} data-add-file>Add .env or another file</button>{/if}
  </div>
</form>
{#if part === 'none'}
  <p class="muted small gap">The app starts only after you confirm.</p>
  <GitDeploy app={target} />
{/if}
<!-- The settings stay in the page while the source changes, so that they keep what was typed. -->
<ol hidden={part === 'none'} aria-live="polite" aria-label="Steps" tabindex="-1" bind:this={steps}>
  {#if part !== 'none'}
    <li>
      {@render step(READS[kind], plan !== null ? 'done' : busy ? 'now' : 'fail', plan === null ? failed : expected.lines.join())}
      {#if part === 'plan'}{@render progress()}{/if}
      {#if part === 'plan' && plan === null}{@render lines()}{/if}
      {#if plan === null && !busy && kind === 'git'}{@render credentials()}{/if}
    </li>
  {/if}
  {#if plan !== null}
    <li data-plan>
      {#if services !== null}
        {@render step(`Plan ${plural(services.length, 'service')}`, unsupported.length > 0 ? 'fail' : 'done', unsupported.length > 0 ? 'The cluster cannot run these settings. Change them, and check again.' : '')}
        {@render notes(unsupported, 'note bad')}
        <div class="say plain"><ComposePlan {services} /></div>
        {@render notes(texts(plan['host_access']).map((one) => `Needs access to the host: ${one}`), 'note warn')}
      {:else}
        {@render step('Detect the app', 'done', kind === 'image' ? `Runs the image ${source.trim()}.` : `${String(plan['found'])}. Runs ${text(plan['start']) || text(plan['image']) || 'as a static site'}.`)}
      {/if}
      {@render notes(texts(plan['notes']), 'muted')}
      {#if editing && Object.keys(chosenKind).length > 0}
        <p class="say"><button type="button" class="button" onclick={() => chooseKind({})} data-other-kind>{services === null ? 'Deploy the Compose project instead' : 'Deploy only the app instead'}</button></p>
      {:else if editing && alternative !== null}
        <p class="say"><button type="button" class="button" onclick={() => chooseKind(alternative.kind === 'compose' ? { compose_files: alternative.compose_files } : { unset: ['compose'] })} data-other-kind>{alternative.kind === 'compose' ? 'Deploy the Compose project instead' : 'Deploy only the app instead'}</button></p>
      {/if}
    </li>
  {/if}
  <li hidden={!ready} bind:this={choices}>
    {@render step('Choose a name and settings', editing ? 'turn' : 'done', editing ? '' : name)}
    {#key round}
      <DeploySettings bind:this={form} bind:name={() => name, rename} plan={ready && editing ? plan : null} git={kind === 'git'} cause={causeOf(now)} ondeploy={(settings, database) => void deploy(settings, database)} onrename={() => void look()} />
    {/key}
  </li>
  {#if part === 'deploy'}
    <li tabindex="-1" bind:this={outcome} data-outcome>
      {@render step(done && idle !== '' ? 'Install' : 'Install, start and check health', busy ? 'now' : done ? 'done' : 'fail', failed)}
      {@render progress()}
      {@render lines()}
      <Remarks />
      {#if editing && kind === 'image'}{@render credentials()}{/if}
      {#if editing}
        <p class="say fields">
          <button type="button" class="button" onclick={() => choices?.querySelector('form')?.requestSubmit()} data-retry>Try again</button>
          <button type="button" class="button" onclick={() => choices?.querySelector('input')?.focus()}>Change the settings</button>
        </p>
      {/if}
    </li>
    {#if done}
      <li data-live>
        {@render step(idle === '' ? 'The app is live' : 'The app is deployed, but does not run', 'done', idle && `${idle}. Scale it on its page to start one.`)}
        {#if replaces}<div class="say"><Summary source={now?.result} /></div>{/if}
        {#if existing !== undefined}<div class="say plain"><Audiences entrances={existing.entrances} /></div>{/if}
        <p class="say fields">
          {#if url !== '' && idle === ''}<a class="button main" href={url} target="_blank" rel="noreferrer">Open {name}</a>{/if}
          <a class="button" href="/app/{name}">View details</a>
        </p>
      </li>
    {/if}
  {/if}
</ol>
<p class="same">Command line: <code>{command}</code></p>

<style>
  [data-outcome] {
    outline: none;
    scroll-margin-top: 5rem;
  }
  .ask {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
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
  fieldset {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(9.5rem, 1fr));
    gap: var(--s2);
    margin: 0 0 var(--s3);
    padding: 0;
    border: 0;
  }
  fieldset label {
    padding: var(--s3) var(--s2);
    border: 1px solid var(--line);
    border-radius: var(--r-control);
    cursor: pointer;
  }
  fieldset label:has(:checked) {
    border-color: var(--link);
    background: var(--press-wash);
  }
  .file {
    margin-top: var(--s2);
  }
  .ask textarea {
    overflow-x: auto;
    white-space: pre;
  }
  .gap {
    margin-top: var(--s3);
  }
  p.note {
    margin-bottom: var(--s4);
  }
  ol {
    max-width: 46rem;
    margin-top: var(--s6);
    outline: none;
  }
  ol > li:not([hidden]) {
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
  .dot.done {
    border-color: var(--ok);
    color: var(--ok);
  }
  .dot.fail {
    border-color: var(--bad);
    color: var(--bad);
  }
  .say {
    grid-column: 2;
    min-width: 0;
    overflow-wrap: anywhere;
    white-space: pre-wrap;
  }
  .say a:not(.button) {
    text-decoration: underline;
  }
  .sending {
    display: flex;
    align-items: center;
    gap: var(--s2);
  }
  .fields,
  .plain {
    white-space: normal;
  }
  @media (max-width: 760px) {
    #source {
      flex-basis: 100%;
    }
    .line .branch {
      flex: 1 1 6rem;
    }
  }
</style>
