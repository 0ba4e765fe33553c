<!-- Users - who can sign in, with their apps and rights. An admin invites and removes them here. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { ask, changeApp, failureOf, get, reasonOf } from '../lib/api'
  import { plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'
  import { denial } from '../lib/rights'
  import Act from '../parts/Act.svelte'
  import AddedEntrances from '../parts/AddedEntrances.svelte'
  import Invite from '../parts/Invite.svelte'
  import Question from '../parts/Question.svelte'

  interface User {
    readonly name: string
    readonly apps: readonly string[]
    readonly shared_apps: readonly string[]
    readonly tokens: readonly { readonly scope: string; readonly expires_at: string | null }[]
    readonly revoked_at: string | null
  }

  const EVERY_MS = 5000
  const denied = $derived(denial(live.who, 'admin'))
  let users = $state.raw<readonly User[] | null>(null)
  let error = $state('')
  let chosen = $state.raw<User | null>(null)
  let question: Question
  let heading: HTMLElement | undefined
  let reads = 0

  async function read(): Promise<number> {
    const mine = ++reads
    const all: User[] = []
    try {
      for (let after: string | null = ''; after !== null; ) {
        const page: { users: User[]; next: string | null } = await get(`/v1/users${after === '' ? '' : `?after=${encodeURIComponent(after)}`}`)
        all.push(...page.users.map((user) => ({ ...user, shared_apps: user.shared_apps.map((app) => app.replace(/^.*\//, '')) }))) // without their owners
        after = page.next
      }
      if (mine === reads) {
        users = all
        error = ''
      }
    } catch (thrown) {
      error = reasonOf(thrown)
    }
    return EVERY_MS
  }
  $effect(() => (denied === '' ? untrack(() => poll(read)) : undefined))

  const isRemoved = (user: User): boolean => user.revoked_at !== null && user.tokens.length === 0

  function accessOf(user: User): string {
    const scopes = user.tokens.flatMap((token) => token.scope.split(/[ ,]/))
    const until = user.tokens.map((token) => token.expires_at ?? '').sort().at(-1)
    if (until === undefined) {
      return isRemoved(user) ? `Removed on ${user.revoked_at?.slice(0, 10)}` : 'No token is on record'
    }
    const role = scopes.includes('admin') ? 'Admin' : scopes.some((scope) => !['regions', 'read', 'watch'].includes(scope)) ? 'User' : 'Read only'
    return `${role}, ${plural(user.tokens.length, 'token')}, valid until ${until.slice(0, 10)}`
  }

  /** Revokes first, so that a share which cannot be ended leaves no access. */
  async function remove(user: User): Promise<string> {
    await ask('POST', `/v1/users/${encodeURIComponent(user.name)}/revoke`)
    const failures: string[] = []
    for (const app of user.shared_apps) {
      const failure = await changeApp('POST', `/v1/apps/${app}/collaborators`, { remove: [user.name] }, () => undefined).then(failureOf, reasonOf)
      failures.push(...(failure === '' ? [] : [`${app}: ${failure}`]))
    }
    await read()
    chosen = users?.find((one) => one.name === user.name) ?? user
    return failures.length === 0 ? '' : `${user.name} can no longer sign in, but is still a collaborator. ${failures.join('; ')}`
  }
</script>

{#snippet named(title: string, names: readonly string[])}
  {#if names.length > 0}<span><span class="muted">{title}</span> {#each names as name, i (name)}{i > 0 ? ', ' : ''}<a href="/app/{name}">{name}</a>{/each}</span>{/if}
{/snippet}

<div class="head">
  <h1 tabindex="-1" bind:this={heading}>Users</h1>
  <div class="tools"><Invite /></div>
</div>
<section class="sect" aria-label="Users">
  {#if error !== ''}<p class="note warn" role="alert">The users could not be listed: {error}</p>{/if}
  <ul class="items">
    {#each users ?? [] as user (user.name)}
      {@const self = user.name === live.who?.subject}
      <li data-user={user.name}>
        <div class="what"><span><strong>{user.name}</strong>{#if self}<span class="muted">&nbsp;(you)</span>{/if}</span><span class="muted small">{accessOf(user)}</span></div>
        <div class="what small apps">
          {@render named('Owns', user.apps)}
          {@render named('Collaborates on', user.shared_apps)}
          {#if user.apps.length + user.shared_apps.length === 0}<span class="muted">No apps</span>{/if}
        </div>
        <div class="acts">
          {#if !isRemoved(user) || user.shared_apps.length > 0}
            <Act class="slim" denied={self ? 'You would lock yourself out. Ask another admin.' : ''} onpress={() => ((chosen = user), question.open())} aria-label="Remove {user.name}" data-remove>Remove…</Act>
          {/if}
        </div>
      </li>
    {:else}
      <li class="muted">{denied !== '' ? `Only admins can list users. ${denied}` : users !== null ? 'No user is on record.' : error === '' ? 'Loading…' : 'The users are unknown.'}</li>
    {/each}
  </ul>
</section>
<p class="muted about">An invite signs a person in once, who then appears here. To sign in on another device or node, open your account's menu and choose <b>Add a device</b>.</p>
<p class="same">Command line: <code>flyrpc users</code>, <code>flyrpc users invite NAME</code>, <code>flyrpc users remove NAME</code></p>

<Question bind:this={question} title="Remove {chosen?.name}?" verb="Remove {chosen?.name}" danger submit={() => (chosen === null ? Promise.resolve('') : remove(chosen))} onclose={() => document.activeElement === document.body && heading?.focus()}>
  {#if chosen !== null}
    <p>The cluster revokes this user's tokens, unused invites and stored credentials. The user's sessions end, and so do deploys from followed branches.</p>
    {#if chosen.shared_apps.length > 0}<p>{chosen.name} also stops being a collaborator on {chosen.shared_apps.join(', ')}.</p>{/if}
    <AddedEntrances user={chosen.name} />
    {#if chosen.apps.length > 0}<p class="note warn">These apps keep running, and anybody whom you later invite as {chosen.name} gets them: {chosen.apps.join(', ')}</p>{/if}
  {/if}
</Question>

<style>
  .about {
    margin-top: var(--s4);
  }
  .acts {
    justify-content: end;
    min-width: 5.5rem;
  }
  @media (max-width: 760px) {
    .items .apps {
      order: 1;
      flex-basis: 100%;
    }
  }
</style>
