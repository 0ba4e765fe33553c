<!-- Invite - creates an invite, and shows its link once. -->
<script lang="ts">
  import type { Domain } from '../app/types'
  import { ApiError, ask, get, reasonOf, text, time } from '../lib/api'
  import { dayClock } from '../lib/format'
  import { inviteLink } from '../lib/invite'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import Command from './Command.svelte'
  import Question from './Question.svelte'

  let { oncreated }: { oncreated?: () => void } = $props()

  const READING = ['regions', 'read', 'watch']

  let asking: Question
  let dialog: HTMLDialogElement
  let name = $state('')
  let role = $state<'user' | 'reader' | 'admin'>('user')
  /** The removed user's name for which the cluster wants a confirmation. */
  let removed = $state('')
  let confirmed = $state(false)
  let invite = $state.raw<{ name: string; code: string; url: string; local: boolean; expiresMs: number } | null>(null)

  /** An invite grants only scopes that the inviting token has. */
  const scopes = $derived((live.who?.scopes ?? []).filter((one) => role === 'admin' || (role === 'user' ? one !== 'admin' : READING.includes(one))))

  function open(): void {
    name = removed = ''
    role = 'user'
    invite = null
    asking.open()
  }
  async function create(): Promise<string> {
    // without the list, the link has this page's address
    const { domains } = await get<{ domains: Domain[] }>('/v1/domains').catch(() => ({ domains: [] }))
    const urls = domains.flatMap((one) => (one.dashboard && one.state === 'active' && one.url !== null && !one.name.startsWith('*') ? [one.url] : []))
    const subject = name
    return ask('POST', '/v1/invites', { subject, scope: scopes.join(' '), yes: confirmed && removed === subject }).then((answer) => {
      const code = text(answer, 'invite')
      invite = { name: text(answer, 'subject'), code, ...inviteLink(code, location.origin, urls), expiresMs: time(answer, 'expires_at') }
      oncreated?.()
      return ''
    }, (thrown: unknown) => {
      if (!(thrown instanceof ApiError) || thrown.status !== 409) {
        return reasonOf(thrown)
      }
      removed = subject
      confirmed = false
      return thrown.message
    })
  }
</script>

<Act class="main" denied={denial(live.who, 'admin')} onpress={open} data-invite>Invite a user…</Act>

<Question bind:this={asking} title="Invite a user" verb="Create the invite" submit={create} onclose={() => (invite === null ? undefined : dialog.showModal())}>
  <label>
    User name
    <input class="field" required pattern="[a-z0-9][a-z0-9\-]*" maxlength="63" title="Lower-case letters, digits and hyphens" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={name} />
    <span class="muted small">With the name of an existing user, the person becomes that user, and gets that user's apps.</span>
  </label>
  <label>
    Rights
    <select class="field" bind:value={role}>
      <option value="user">Deploy and operate own apps</option>
      <option value="reader">Read only</option>
      <option value="admin">Administer the whole cluster</option>
    </select>
    <span class="muted small">Scopes: {scopes.join(', ')}</span>
  </label>
  {#if removed !== '' && removed === name}
    <label class="check"><input type="checkbox" bind:checked={confirmed} data-inherit /> Give the new user what the removed {removed} still has</label>
  {/if}
</Question>

<dialog bind:this={dialog} aria-label="The invite" onclose={() => (invite = null)}>
  {#if invite !== null}
    <div class="form">
      <h2>The invite for {invite.name}</h2>
      <p>It is shown only now, and works once, until {dayClock(invite.expiresMs)}. Anyone who has it can use it, so treat it like a password.</p>
      <div class="way" data-invite-link><span>For a browser</span><Command text={invite.url} /></div>
      {#if invite.local}
        <p class="note warn small" data-invite-local>This link works only on your computer. For somebody else, replace its address with one that they can reach, or give the dashboard a domain first.</p>
      {/if}
      <div class="way"><span>Or for the command line</span><Command text="flyrpc login {invite.code}" /></div>
      <button type="button" class="button main" onclick={() => dialog.close()} data-done>Done</button>
    </div>
  {/if}
</dialog>

<style>
  dialog {
    overflow-wrap: anywhere;
  }
  .way {
    display: grid;
    gap: var(--s1);
  }
  .main {
    justify-self: end;
  }
</style>
