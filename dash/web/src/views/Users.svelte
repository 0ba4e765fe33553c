<!-- Users - who can sign in, with their apps, rights and quotas. An admin invites, limits and removes them here. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import type { Vm } from '../core/types'
  import { ask, destroyVm, get, listVms, reasonOf, type VmPage } from '../lib/api'
  import { changeApp, failureOf } from '../lib/change'
  import { dayClock, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'
  import { refusalText } from '../lib/refusal'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Act from '../parts/Act.svelte'
  import AddedEntrances from '../parts/AddedEntrances.svelte'
  import Invite from '../parts/Invite.svelte'
  import Question from '../parts/Question.svelte'
  import QuotaQuestion from '../users/QuotaQuestion.svelte'
  import { limitsOf, type Quota, type Quotas } from '../users/quotas'

  interface Grant {
    readonly id: string
    readonly scope: string
    readonly expires_at: string | null
  }
  interface User {
    readonly name: string
    readonly apps: readonly string[]
    readonly shared_apps: readonly string[]
    readonly tokens: readonly Grant[]
    readonly invites: readonly Grant[]
    readonly revoked_at: string | null
  }

  const EVERY_MS = 5000
  const VMS_MAX = 1000
  const VMS_NAMED = 10
  const denied = $derived(denial(live.who, 'admin'))
  let users = $state.raw<readonly User[] | null>(null)
  let error = $state('')
  let chosen = $state.raw<User | null>(null)
  /** What the chosen user has besides apps. A text says why that is unknown. */
  let holdings = $state.raw<VmPage | string | null>(null)
  /** The bookings and waiters that the removal cancels. */
  let plans = $state.raw<{ texts: readonly string[]; complete: boolean } | null>(null)
  let releases = $state(false)
  let withdrawn = $state.raw<{ user: string; invite: Grant } | null>(null)
  let question: Question
  let withdrawing: Question
  let limiting: QuotaQuestion
  let heading: HTMLElement | undefined
  let reads = 0

  const quotas = new Resource<Quotas>(() => '/v1/quotas')
  const fallback = $derived(quotas.value?.default ?? null)
  const quotaOf = (name: string): Quota | null => quotas.value?.quotas.find((one) => one.subject === name) ?? (fallback && { ...fallback, inherited: true })
  const unknownQuotas = $derived(quotas.value === null ? quotas.error || 'The quotas are loading.' : '')
  /** A user may have nothing but a quota. */
  const rows = $derived.by((): readonly User[] => {
    const names = new Set(users?.map((user) => user.name))
    const others = users === null ? [] : (quotas.value?.quotas ?? []).flatMap(({ subject }) => (subject === null || names.has(subject) ? [] : subject))
    return [...(users ?? []), ...others.map((name) => ({ name, apps: [], shared_apps: [], tokens: [], invites: [], revoked_at: null }))].sort((a, b) => (a.name < b.name ? -1 : 1))
  })
  const held = $derived(holdings === null || typeof holdings === 'string' ? [] : holdings.vms.filter((vm) => vm.program === null))
  const programs = $derived(holdings === null || typeof holdings === 'string' ? [] : holdings.vms.filter((vm) => vm.program !== null && vm.release === 0))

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

  const isRemoved = (user: User): boolean => user.revoked_at !== null && user.tokens.length + user.invites.length === 0

  function roleOf(grants: readonly Grant[]): string {
    const scopes = grants.flatMap((grant) => grant.scope.split(/[ ,]/))
    return scopes.includes('admin') ? 'Admin' : scopes.some((scope) => !['regions', 'read', 'watch'].includes(scope)) ? 'User' : 'Read only'
  }

  function accessOf(user: User): string {
    const until = user.tokens.map((token) => token.expires_at ?? '').sort().at(-1)
    if (until === undefined) {
      return isRemoved(user) ? `Removed on ${user.revoked_at?.slice(0, 10)}` : user.invites.length > 0 ? 'Invited' : 'No token is on record'
    }
    return `${roleOf(user.tokens)}, ${plural(user.tokens.length, 'token')}, valid until ${until.slice(0, 10)}`
  }

  function holdingOf({ machine, name, terms }: Vm): string {
    const end = terms?.held ? 'while its command runs' : terms?.endsMs ? `until ${dayClock(terms.endsMs)}` : 'without an end'
    return `${machine}${terms?.devices ? ` (${terms.devices.replaceAll('=', ' no. ')})` : ''}, as ${name}, ${end}`
  }

  async function readHoldings(user: User): Promise<void> {
    const found = await listVms(VMS_MAX, user.name).catch(reasonOf)
    holdings = chosen?.name === user.name ? found : holdings
  }

  async function readPlans(user: User): Promise<void> {
    const kinds = ['booking', 'waiter', 'detached_waiter']
    const found = await get<{ holdings: { kind: string; text: string }[]; incomplete: string[] }>(`/v1/holdings?user=${encodeURIComponent(user.name)}`).catch(() => null)
    if (chosen?.name === user.name) {
      const texts = found?.holdings.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => text) ?? []
      plans = { texts, complete: found?.incomplete.some((kind) => kinds.includes(kind)) === false }
    }
  }

  function askToRemove(user: User): void {
    chosen = user
    holdings = plans = null
    releases = false
    question.open()
    void readHoldings(user)
    void readPlans(user)
  }

  async function withdraw(): Promise<string> {
    const failure = await ask('DELETE', `/v1/invites/${withdrawn?.invite.id}`).then(() => '', refusalText)
    await Promise.all([read(), quotas.refresh()])
    return failure
  }

  /** Revokes first, so that a share or a reservation which cannot be ended leaves no access. */
  async function remove(user: User): Promise<string> {
    await ask('POST', `/v1/users/${encodeURIComponent(user.name)}/revoke`)
    const failures: string[] = []
    for (const app of user.shared_apps) {
      const failure = await changeApp('POST', `/v1/apps/${app}/collaborators`, { remove: [user.name] }, () => undefined).then(failureOf, reasonOf)
      failures.push(...(failure === '' ? [] : [`is still a collaborator on ${app}: ${failure}`]))
    }
    for (const vm of releases ? held : []) {
      const failure = await destroyVm(vm.id, 'its user was removed').then(() => '', refusalText)
      failures.push(...(failure === '' ? [] : [`still has ${vm.machine}: ${failure}`]))
    }
    await Promise.all([read(), quotas.refresh(), failures.length > 0 && readHoldings(user)])
    chosen = users?.find((one) => one.name === user.name) ?? user
    return failures.length === 0 ? '' : `${user.name} can no longer sign in, but ${failures.join('; ')}`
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
  {#if quotas.value !== null && quotas.value.unreachable.length > 0}
    <p class="note warn" role="status">A peer does not answer. {quotas.value.uncounted ? 'Its VMs are not counted, so users with a quota get no new VM.' : 'Its VMs count as they were last known.'}</p>
  {/if}
  <ul class="items">
    {#each rows as user (user.name)}
      {@const quota = quotaOf(user.name)}
      {@const self = user.name === live.who?.subject}
      <li data-user={user.name}>
        <div class="what"><span><strong>{user.name}</strong>{#if self}<span class="muted">&nbsp;(you)</span>{/if}</span><span class="muted small">{accessOf(user)}</span></div>
        <div class="what small apps">
          {@render named('Owns', user.apps)}
          {@render named('Collaborates on', user.shared_apps)}
          {#if user.apps.length + user.shared_apps.length === 0}<span class="muted">No apps</span>{/if}
          {#if quota !== null}<span data-quota><span class="muted">{quota.inherited ? 'Default quota' : 'Quota'}</span> {limitsOf(quota) || 'unlimited'}</span>{/if}
        </div>
        <div class="acts">
          <Act class="slim" denied={unknownQuotas} onpress={() => limiting.open(user.name, quota)} aria-label="Set the quota of {user.name}" data-limit>Quota…</Act>
          {#if isRemoved(user)}
            <Act class="slim" denied="" onpress={() => askToRemove(user)} aria-label="Review what {user.name} still has" data-remove>Review…</Act>
          {:else}
            <Act class="slim" denied={self ? 'You would lock yourself out. Ask another admin.' : ''} onpress={() => askToRemove(user)} aria-label="Remove {user.name}" data-remove>Remove…</Act>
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
{#if denied === ''}
  <section class="sect" aria-labelledby="default-title" data-default-quota>
    <div class="bar"><h2 id="default-title">Default quota</h2><span class="muted small">for each user who has no quota</span></div>
    <ul class="items">
      <li>
        <div class="what"><span class:muted={fallback === null}>{unknownQuotas || (fallback === null ? 'None: such users have no limit.' : limitsOf(fallback))}</span></div>
        <div class="acts"><Act class="slim" denied={unknownQuotas} onpress={() => limiting.open(null, fallback)} aria-label="Set the default quota" data-limit>Set…</Act></div>
      </li>
    </ul>
  </section>
{/if}
<p class="muted about">To sign in on another device or node, open your account's menu and choose <b>Add a device</b>.</p>
<p class="same">Command line: <code>flyrpc users</code>, <code>flyrpc users invite NAME</code>, <code>flyrpc users quota</code>, <code>flyrpc users remove NAME</code></p>

<Question bind:this={question} title="Remove {chosen?.name}?" verb="Remove {chosen?.name}" danger submit={() => (chosen === null ? Promise.resolve('') : remove(chosen))} onclose={refocus}>
  {#if chosen !== null}
    <p>The cluster revokes this user's tokens, unused invites and stored credentials. The user's sessions end, and so do deploys from followed branches.</p>
    {#if chosen.shared_apps.length > 0}<p>{chosen.name} also stops being a collaborator on {chosen.shared_apps.join(', ')}.</p>{/if}
    <AddedEntrances user={chosen.name} />
    {#if chosen.apps.length > 0}<p class="note warn">These apps keep running, and anybody whom you later invite as {chosen.name} gets them: {chosen.apps.join(', ')}</p>{/if}
    {#if plans !== null && plans.texts.length > 0}
      <div class="note warn" data-plans>
        <p>The removal cancels:</p>
        <ul>
          {#each plans.texts.slice(0, VMS_NAMED) as text, i (i)}<li>{text}</li>{/each}
          {#if plans.texts.length > VMS_NAMED}<li>and {plans.texts.length - VMS_NAMED} more</li>{/if}
        </ul>
      </div>
    {/if}
    {#if plans?.complete === false}<p class="note warn">The removal also cancels any bookings and waiters that cannot be listed now.</p>{/if}
    {#if holdings === null}
      <p class="muted">Looking for reservations…</p>
    {:else if typeof holdings === 'string'}
      <p class="note warn">The user's reservations could not be listed: {holdings}</p>
    {:else}
      {#if held.length > 0}
        <div class="note warn" data-holdings>
          <p>{chosen.name} has {plural(held.length, 'reservation')}, which the removal alone does not end:</p>
          <ul>
            {#each held.slice(0, VMS_NAMED) as vm (vm.id)}<li>{holdingOf(vm)}</li>{/each}
            {#if held.length > VMS_NAMED}<li>and {held.length - VMS_NAMED} more</li>{/if}
          </ul>
        </div>
        <label class="check"><input type="checkbox" bind:checked={releases} data-release /> Release {held.length === 1 ? 'it' : 'them'} now</label>
      {:else if !holdings.more && holdings.unreachable.length === 0}
        <p class="muted" data-holdings>{chosen.name} has no reservation.</p>
      {/if}
      {#if programs.length > 0}<p class="note warn">{plural(programs.length, 'VM with a program keeps', 'VMs with programs keep')} running: {programs.slice(0, VMS_NAMED).map((vm) => vm.name).join(', ')}</p>{/if}
      {#if holdings.more || holdings.unreachable.length > 0}<p class="note warn">The user may have further reservations: {holdings.more ? 'the list is too long' : 'a peer does not answer'}.</p>{/if}
    {/if}
  {/if}
</Question>
<Question bind:this={withdrawing} title="Withdraw the invite for {withdrawn?.user}?" verb="Withdraw the invite" danger submit={withdraw} onclose={refocus}>
  <p>Its link and its code stop working. The user's tokens and other invites stay valid.</p>
</Question>
<QuotaQuestion bind:this={limiting} {fallback} onsaved={() => quotas.refresh()} />

<style>
  .about {
    margin-top: var(--s4);
  }
  [data-holdings] ul,
  [data-plans] ul {
    margin: var(--s1) 0 0;
    padding-left: var(--s4);
    list-style: disc;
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
