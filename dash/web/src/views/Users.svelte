<!-- Users - who can sign in, with their apps, rights, teams and quotas. An admin invites, limits and removes them here. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { absentOf } from '../lib/absent'
  import { ask, get, reasonOf } from '../lib/api'
  import { dayClock, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'
  import { refusalText } from '../lib/refusal'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Act from '../parts/Act.svelte'
  import Invite from '../parts/Invite.svelte'
  import Question from '../parts/Question.svelte'
  import QuotaQuestion from '../users/QuotaQuestion.svelte'
  import { limitsOf, type Quota, type Quotas } from '../users/quotas'
  import RemoveQuestion from '../users/RemoveQuestion.svelte'
  import Teams from '../users/Teams.svelte'
  import { isRemoved, type Grant, type Team, type User } from '../users/types'

  const EVERY_MS = 5000
  const denied = $derived(denial(live.who, 'admin'))
  let users = $state.raw<readonly User[] | null>(null)
  let error = $state('')
  let withdrawn = $state.raw<{ user: string; invite: Grant } | null>(null)
  let removing: RemoveQuestion
  let withdrawing: Question
  let limiting: QuotaQuestion
  let heading: HTMLElement | undefined
  let reads = 0

  const quotas = new Resource<Quotas>(() => '/v1/quotas')
  const teams = new Resource<{ teams: Team[] }>(() => '/v1/teams')
  const absent = $derived(absentOf(quotas.value))
  const fallback = $derived(quotas.value?.default ?? null)
  const quotaOf = (name: string): Quota | null => quotas.value?.quotas.find((one) => one.subject === name) ?? (fallback && { ...fallback, inherited: true })
  const unknownQuotas = $derived(quotas.value === null ? quotas.error || 'The quotas are loading.' : '')
  /** A user may have nothing but a quota. */
  const rows = $derived.by((): readonly User[] => {
    const names = new Set(users?.map((user) => user.name))
    const others = users === null ? [] : (quotas.value?.quotas ?? []).flatMap(({ subject, inherited }) => (subject === null || inherited || names.has(subject) ? [] : subject))
    return [...(users ?? []), ...others.map((name) => ({ name, apps: [], shared_apps: [], tokens: [], invites: [], revoked_at: null }))].sort((a, b) => (a.name < b.name ? -1 : 1))
  })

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
  $effect(() => (denied === '' ? untrack(() => quotas.watch(EVERY_MS)) : undefined))
  $effect(() => (denied === '' ? untrack(() => teams.watch(EVERY_MS)) : undefined))

  function roleOf(grants: readonly Grant[]): string {
    const scopes = grants.flatMap((grant) => grant.scope.split(/[ ,]/))
    return scopes.includes('admin') ? 'Admin' : scopes.some((scope) => !['regions', 'read', 'watch'].includes(scope)) ? 'User' : 'Read only'
  }

  /** In this browser's zone. */
  const dateOf = (time: string): string => new Date(time).toLocaleDateString('en-GB', { dateStyle: 'medium' })

  function accessOf(user: User): string {
    const until = user.tokens.map((token) => token.expires_at ?? '').sort().at(-1)
    if (until === undefined) {
      return isRemoved(user) ? `Removed on ${dateOf(user.revoked_at ?? '')}` : user.invites.length > 0 ? 'Invited' : 'No token is on record'
    }
    return `${roleOf(user.tokens)}, ${plural(user.tokens.length, 'token')}, valid until ${dateOf(until)}`
  }

  async function withdraw(): Promise<string> {
    const failure = await ask('DELETE', `/v1/invites/${withdrawn?.invite.id}`).then(() => '', refusalText)
    await Promise.all([read(), quotas.refresh()])
    return failure
  }

  async function reread(name: string): Promise<User | undefined> {
    await Promise.all([read(), quotas.refresh(), teams.refresh()])
    return users?.find((one) => one.name === name)
  }

  function refocus(): void {
    if (document.activeElement === document.body) {
      heading?.focus() // the button that opened the dialog is gone
    }
  }
</script>

{#snippet named(title: string, names: readonly string[])}
  {#if names.length > 0}<span><span class="muted">{title}</span> {#each names as name, i (name)}{i > 0 ? ', ' : ''}<a href="/app/{name}">{name}</a>{/each}</span>{/if}
{/snippet}

<div class="head">
  <h1 tabindex="-1" bind:this={heading}>Users</h1>
  <div class="tools"><Invite oncreated={() => void read()} /></div>
</div>
<section class="sect" aria-label="Users">
  {#if error !== ''}<p class="note warn" role="alert">The users could not be listed: {error}</p>{/if}
  {#if quotas.error !== ''}<p class="note warn" role="alert">The quotas could not be read: {quotas.error}</p>{/if}
  {#if teams.error !== ''}<p class="note warn" role="alert">The teams could not be read: {teams.error}</p>{/if}
  {#if absent.length > 0}
    <p class="note warn" role="status">No answer from {absent.join(', ')}. {quotas.value?.uncounted ? 'The VMs there are not counted, so users with a quota get no new VM.' : 'The VMs there count as they were last known.'}</p>
  {/if}
  <ul class="items">
    {#each rows as user (user.name)}
      {const quota = $derived(quotaOf(user.name))}
      {const joined = $derived(teams.value?.teams.filter(({ members }) => members.includes(user.name)) ?? [])}
      {const self = $derived(user.name === live.who?.subject)}
      <li data-user={user.name}>
        <div class="what"><span><strong>{user.name}</strong>{#if self}<span class="muted">&nbsp;(you)</span>{/if}</span><span class="muted small">{accessOf(user)}</span></div>
        <div class="what small apps">
          {@render named('Owns', user.apps)}
          {@render named('Collaborates on', user.shared_apps)}
          {#if user.apps.length + user.shared_apps.length === 0}<span class="muted">No apps</span>{/if}
          {#if joined.length > 0}<span><span class="muted">Teams</span> {joined.map(({ name }) => name).join(', ')}</span>{/if}
          {#if quota !== null}<span data-quota><span class="muted">{quota.inherited ? 'Default quota' : 'Quota'}</span> {limitsOf(quota) || 'unlimited'}</span>{/if}
        </div>
        <div class="acts">
          <Act class="slim" denied={unknownQuotas} onpress={() => limiting.open(user.name, quota)} aria-label="Set the quota of {user.name}" data-limit>Quota…</Act>
          {#if isRemoved(user)}
            <Act class="slim" denied="" onpress={() => removing.open(user)} aria-label="Review what {user.name} still has" data-remove>Review…</Act>
          {:else}
            <Act class="slim" denied={self ? 'You would lock yourself out. Ask another admin.' : ''} onpress={() => removing.open(user)} aria-label="Remove {user.name}" data-remove>Remove…</Act>
          {/if}
        </div>
      </li>
    {:else}
      <li class="muted">{denied !== '' ? `Only admins can list users. ${denied}` : users !== null ? 'No user is on record.' : error === '' ? 'Loading…' : 'The users are unknown.'}</li>
    {/each}
  </ul>
</section>
{#if rows.some((user) => user.invites.length > 0)}
  <section class="sect" aria-labelledby="invites-title">
    <div class="bar"><h2 id="invites-title">Open invites</h2><span class="muted small">each signs in whoever has its code, once</span></div>
    <ul class="items">
      {#each rows as user (user.name)}
        {#each user.invites as invite (invite.id)}
          <li data-open-invite={user.name}>
            <div class="what"><strong>{user.name}</strong><span class="muted small">{roleOf([invite])}, valid until {dayClock(Date.parse(invite.expires_at ?? ''))}</span></div>
            <div class="acts"><Act class="slim" denied="" onpress={() => ((withdrawn = { user: user.name, invite }), withdrawing.open())} aria-label="Withdraw the invite for {user.name}" data-withdraw>Withdraw…</Act></div>
          </li>
        {/each}
      {/each}
    </ul>
  </section>
{/if}
{#if teams.value !== null}<Teams teams={teams.value.teams} users={rows.filter((user) => !isRemoved(user)).map(({ name }) => name)} onchanged={() => teams.refresh()} />{/if}
{#if denied === ''}
  <section class="sect" aria-labelledby="default-title" data-default-quota>
    <div class="bar"><h2 id="default-title">Default quota</h2><span class="muted small">for each user who has no quota</span></div>
    <ul class="items">
      <li>
        <div class="what"><span class={{ muted: fallback === null }}>{unknownQuotas || (fallback === null ? 'None: such users have no limit.' : limitsOf(fallback))}</span></div>
        <div class="acts"><Act class="slim" denied={unknownQuotas} onpress={() => limiting.open(null, fallback)} aria-label="Set the default quota" data-limit>Set…</Act></div>
      </li>
    </ul>
  </section>
{/if}
<p class="muted about">To sign in on another device or node, open your account's menu and choose <b>Add a device</b>.</p>
<p class="same">Command line: <code>flyrpc users</code>, <code>flyrpc users invite NAME</code>, <code>flyrpc users quota</code>, <code>flyrpc users team</code>, <code>flyrpc users remove NAME</code></p>

<RemoveQuestion bind:this={removing} onremoved={reread} onclose={refocus} />
<Question bind:this={withdrawing} title="Withdraw the invite for {withdrawn?.user}?" verb="Withdraw the invite" danger submit={withdraw} onclose={refocus}>
  <p>Its link and its code stop working. The user's tokens and other invites stay valid.</p>
</Question>
<QuotaQuestion bind:this={limiting} {fallback} onsaved={() => quotas.refresh()} />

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
