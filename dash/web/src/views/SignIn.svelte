<!--
  SignIn - a token goes in, or an invite, which becomes one. What a token says of itself stands there at once, and the
  server's exact words when it is not good. The address stays that of the page that was left.
-->
<script lang="ts">
  import { onMount } from 'svelte'
  import { ApiError, ask, useCode, useInvite } from '../lib/api'
  import { age, localText } from '../lib/format'
  import { isDeviceCode, pastedCode } from '../lib/invite'
  import { keep, kept } from '../lib/kept'
  import { live } from '../lib/live.svelte'
  import { tokenText } from '../lib/refusal'
  import { enter, link } from '../lib/session.svelte'
  import { readToken } from '../lib/token'
  import Command from '../parts/Command.svelte'
  import Mark from '../parts/Mark.svelte'

  let token = $derived(link.invite)
  let busy = $state(false)
  let error = $state.raw<ApiError | null>(null)
  let field: HTMLInputElement

  const claims = $derived(readToken(token))
  const ended = $derived(claims !== null && claims.expiresMs <= live.now)
  /** Who was signed in here and did not leave: a name, and when the token ends. */
  const [who = '', until = '0'] = (kept('who') ?? '').split(' ')

  /** The user whose session the invite would replace. */
  const present = $derived(link.invite !== '' && live.link !== 'signedout' ? live.who?.subject : undefined)

  function day(ms: number): string {
    return localText(ms).replace('T', ' ')
  }

  /** Why the cluster refuses that user's token before its end. Empty: it does not. Null: it has not answered. */
  let refusal = $state<string | null>(null)
  const greeting = $derived(refusal ? 'Your access has ended' : `You are signed out, ${who}`)

  onMount(() => {
    field.focus()
    if (who !== '') {
      void ask('GET', '/v1/session')
        .then(() => '', (thrown: unknown) => (thrown instanceof ApiError && thrown.fields['cause'] === 'TOKEN_REVOKED' ? 'it was revoked' : ''))
        .then((said) => (refusal = said))
    }
  })

  async function onsubmit(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    let given = pastedCode(token)
    if (!/^(v4\.|fly-invite-)/.test(given) && !isDeviceCode(given)) {
      const words = given === '' ? 'Paste an invite code or a token first.' : 'This is neither an invite code, which begins with fly-invite-, nor a token, which begins with v4.public.'
      error = new ApiError(0, 'NO_TOKEN', words, given && 'Copy all of it again, or open the link that you were sent.', false, 0)
      field.focus()
      return
    }
    busy = true
    error = null
    try {
      if (given.startsWith('fly-invite-')) {
        given = token = await useInvite(given) // it is used up now: whatever comes next, this is what one has
      } else if (isDeviceCode(given)) {
        given = token = await useCode(given)
      }
      const replaces = present !== undefined
      await enter(given)
      const entered = readToken(given)
      keep('who', entered === null ? null : `${entered.subject} ${entered.expiresMs}`)
      token = link.invite = ''
      if (replaces) {
        window.location.reload() // what the page has requested so far was for the previous session
      }
    } catch (thrown) {
      error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', false, 0)
      field.focus()
      field.select()
    } finally {
      busy = false
    }
  }
</script>

<div class="around" data-signin>
  <form {onsubmit} autocomplete="off">
    <Mark size={48} />
    <h1>{isDeviceCode(link.invite) ? 'Sign in on this device' : link.invite !== '' ? 'You are invited' : who === '' ? 'Your own machines, shared' : greeting}</h1>
    <p class="muted">
      With Flylight, you reserve and book your machines, and run apps on them. <b>{live.node.name || window.location.host}</b> is one of its nodes.
      {#if link.invite === ''}To sign in, run <code>flyrpc dash --open</code>, or paste your token or invite code. If another browser is signed in, get a code there with <b>Add a device</b>.{/if}
    </p>
    {#if link.error !== ''}
      <p class="note bad" role="alert" data-link-error>The link did not sign you in: {link.error}</p>
    {:else if present !== undefined}
      <p class="note warn" data-present>You are signed in as {present}, and this link would replace that session. <a href="/" onclick={() => (link.invite = '')}>Stay signed in as {present}</a></p>
    {:else if refusal && link.invite === ''}
      <p class="note warn" data-refused>The cluster no longer accepts the token of {who}: {refusal}. Ask an admin for a new invite.</p>
    {:else if refusal === '' && link.invite === ''}
      <p class="note">
        {Number(until) <= live.now
          ? `Your token expired on ${day(Number(until))}. Sign in with a new token`
          : 'Your session was ended elsewhere, its cookie was deleted, or an admin has removed you. Sign in again, or ask for a new invite,'}
        to continue.
      </p>
    {/if}
    <label for="token">Token or invite code</label>
    <input
      id="token"
      class="field mono"
      type="password"
      autocomplete="off"
      spellcheck="false"
      autocapitalize="none"
      placeholder="fly-invite-… or v4.public.…"
      aria-describedby={error === null ? undefined : 'token-error'}
      aria-invalid={error === null ? undefined : 'true'}
      bind:value={token}
      bind:this={field}
    />
    <dl class="small" aria-live="polite">
      {#if claims !== null}
        <dt>User</dt><dd><b>{claims.subject}</b></dd>
        <dt>Scopes</dt><dd>{claims.scopes.join(', ')}</dd>
        <dt>{ended ? 'Expired' : 'Expires'}</dt>
        <dd class="numbers">{day(claims.expiresMs)}, {ended ? `${age(live.now - claims.expiresMs)} ago: you need a new token` : `in ${age(claims.expiresMs - live.now)}`}</dd>
      {:else if pastedCode(token).startsWith('fly-invite-')}
        <dt>Invite</dt><dd>It works once. This browser then stays signed in.</dd>
      {:else if isDeviceCode(pastedCode(token))}
        <dt>Device code</dt><dd>It works once, and signs you in as the user who created it.</dd>
      {:else if token.trim().startsWith('fly-join-')}
        <dt>Join token</dt><dd>It is for a machine. Use it with <code>flynode join</code>.</dd>
      {/if}
    </dl>
    <div aria-live="assertive">
      {#if error !== null}
        <p class="note bad" id="token-error">
          {tokenText(error) || error.message}
          {#if error.hint !== ''}<br /><span class="muted">{error.hint}</span>{/if}
          {#if error.retryAfterS > 0}<br /><span class="muted">Try again in {error.retryAfterS} s.</span>{/if}
        </p>
      {/if}
    </div>
    <button class="button main" disabled={busy}>{busy ? 'Signing in…' : 'Sign in'}</button>
    <details class="small">
      <summary>How do I get an invite code?</summary>
      <div class="how">
        <p>Run this command on the cluster's first machine, or ask a user with the scope "admin":</p>
        <Command text="sudo flyrpc users invite {who || 'ada'}" />
        <p class="muted">Add <code>--scope regions,read,watch</code> for read-only access.</p>
      </div>
    </details>
  </form>
</div>

<style>
  .around {
    display: grid;
    place-items: center;
    min-height: 100dvh;
    padding: var(--s5);
  }
  form {
    display: grid;
    gap: 0.8rem;
    width: min(440px, 100%);
  }
  h1 {
    margin-top: var(--s4);
    font-size: var(--t-verdict);
    line-height: 1.15;
    letter-spacing: -0.025em;
    text-wrap: balance;
  }
  form > .button {
    min-height: 44px;
  }
  label {
    margin-bottom: -0.5rem;
    font-weight: 600;
  }
  b {
    color: var(--text);
    font-weight: 600;
  }
  dl:not(:empty) {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 4px var(--s4);
  }
  dt {
    color: var(--soft);
  }
  dd {
    overflow-wrap: anywhere;
  }
  summary {
    width: fit-content;
    color: var(--link);
    cursor: pointer;
  }
  .how {
    display: grid;
    gap: var(--s2);
    padding-top: var(--s2);
  }
  code {
    white-space: nowrap;
  }
</style>
