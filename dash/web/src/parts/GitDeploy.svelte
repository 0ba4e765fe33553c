<!-- GitDeploy - the steps to deploy an app with git push, and the webhook of a followed branch. -->
<script lang="ts">
  import { tick } from 'svelte'
  import { apiUrl } from '../core/early'
  import { ask, get, reasonOf, text, time } from '../lib/api'
  import { changeApp, failureOf } from '../lib/change'
  import { dayClock } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import Command from './Command.svelte'
  import Question from './Question.svelte'

  interface Hook {
    secret: string
    node: string
    last_delivery: { at: string; ping: boolean } | null
  }

  /** Empty: the user chooses the name of a new app. */
  const { app }: { app: string } = $props()

  let chosen = $state('')
  let hasCa = $state(false)
  let branch = $state('')
  let token = $state<{ text: string; expiresMs: number }>()
  let hook = $state<Hook>()
  let replaced = $state('') // a node may still report this secret
  let error = $state('')
  let busy = $state(false)
  let steps: HTMLElement
  let rotating: Question

  const origin = window.location.origin
  const isName = $derived(/^[a-z0-9][a-z0-9-]{0,62}$/.test(chosen))
  const name = $derived(app || (isName ? chosen : 'APP'))
  const showsHook = $derived(hook !== undefined)

  $effect(() => (showsHook ? poll(() => refreshHook().then(() => 3000)) : undefined))

  /** What the step reveals replaces its button, so the focus moves to the first button in `revealed`. */
  async function reveal(step: () => Promise<void>, revealed: string): Promise<void> {
    if (busy) {
      return
    }
    busy = true
    error = await step().then(() => '', reasonOf)
    busy = false
    await tick()
    steps.querySelector<HTMLElement>(`${revealed} button`)?.focus()
  }

  async function toggled(open: boolean): Promise<void> {
    token = hook = undefined
    error = ''
    if (open && origin.startsWith('https:')) {
      hasCa = await fetch(apiUrl('/v1/ca.pem'), { method: 'HEAD' }).then((response) => response.ok, () => false)
    }
    if (open && app !== '') {
      const detail = await get<{ follow?: { branch: string | null } | null }>(`/v1/apps/${app}`).catch(() => null)
      branch = detail?.follow ? (detail.follow.branch ?? 'the default branch') : ''
    }
  }

  async function createToken(): Promise<void> {
    const answer = await ask('POST', '/v1/deploy-tokens', {})
    token = { text: text(answer, 'token'), expiresMs: time(answer, 'expires_at') }
  }

  async function showHook(): Promise<void> {
    hook = await get<Hook>(`/v1/apps/${app}/webhook`)
  }

  async function refreshHook(): Promise<void> {
    const answer = await get<Hook>(`/v1/apps/${app}/webhook`).catch(reasonOf)
    if (hook !== undefined) {
      error = typeof answer === 'string' ? answer : ''
      hook = typeof answer === 'string' ? hook : answer
    }
  }

  async function rotate(): Promise<string> {
    const old = hook?.secret
    const failure = failureOf(await changeApp('POST', `/v1/apps/${app}/webhook`, undefined, () => undefined))
    if (failure === '') {
      replaced = old ?? ''
      await refreshHook()
    }
    return failure
  }
</script>

<details class="sect" data-git ontoggle={(event) => void toggled(event.currentTarget.open)}>
  <summary>Deploy with git</summary>
  <div bind:this={steps}>
    {#if app === ''}
      <label class="small">App name <input class="field" placeholder="shop" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={chosen} /></label>
      {#if chosen !== '' && !isName}<p class="note bad" role="alert">A name has at most 63 lowercase letters, digits and hyphens, and does not begin with a hyphen.</p>{/if}
    {/if}
    <p>In the app's repository, run:</p>
    <Command text="git remote add flylight {origin}/git/{name}.git" />
    <Command text="git push flylight main" />
    <p>git asks for a user name, which can be anything, and a password, which is a token.</p>
    {#if token === undefined}
      <p><Act denied={denial(live.who, 'deploy')} onpress={() => void reveal(createToken, '[data-token]')} data-git-token>Create a token</Act></p>
    {:else}
      <section data-token><Command text={token.text} /></section>
      <p class="muted small" role="status">The token can change and destroy all your apps until {dayClock(token.expiresMs)}. It is not shown again.</p>
    {/if}
    {#if hasCa}
      <p>If git rejects the certificate, <a href={apiUrl('/v1/ca.pem')} download>download the cluster's CA</a> and trust it for this address:</p>
      <Command text="git config http.{origin}/.sslCAInfo ~/Downloads/flylight-ca.pem" />
    {/if}
    {#if branch !== ''}
      <h3>Webhook</h3>
      <p>The cluster follows {branch}. With a webhook from GitHub, GitLab or Gitea, it checks the branch at once after each push.</p>
      {#if hook === undefined}
        <p><Act denied={denial(live.who, 'run')} onpress={() => void reveal(showHook, '[data-hook-url]')} data-hook-show>Show the URL and secret</Act></p>
      {:else}
        <section data-hook-url><span class="muted small">URL</span><Command text="{origin}/v1/hooks/{app}" /></section>
        <section>
          <span class="muted small">Secret</span>
          {#if hook.secret === replaced}<p>Waiting for the new secret…</p>{:else}<Command text={hook.secret} />{/if}
        </section>
        <p class="muted small" role="status">
          {#if hook.last_delivery === null}Node {hook.node} has seen no delivery with this secret since it started.
          {:else}Last {hook.last_delivery.ping ? 'ping' : 'delivery'}: {dayClock(Date.parse(hook.last_delivery.at))}.{/if}
        </p>
        <p><Act denied="" onpress={() => rotating.open()} data-hook-rotate>Replace the secret…</Act></p>
      {/if}
    {/if}
    {#if error !== ''}<p class="note bad" role="alert">{error}</p>{/if}
  </div>
</details>
<Question bind:this={rotating} title="Replace the webhook's secret?" verb="Replace" danger submit={rotate}>
  <p>The cluster refuses deliveries until you enter the new secret at your git host. It still checks the branch regularly.</p>
</Question>

<style>
  summary {
    width: fit-content;
    color: var(--link);
    cursor: pointer;
  }
  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    max-width: 48rem;
    margin-top: var(--s3);
    overflow-wrap: anywhere;
  }
  a {
    text-decoration: underline;
  }
</style>
