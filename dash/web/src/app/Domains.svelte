<!-- Domains - the domains of an app, or without `page` those of the dashboard: their routes and certificates. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { ask, reasonOf, type Json } from '../lib/api'
  import { variablesOf } from './lines.svelte'
  import { live } from '../lib/live.svelte'
  import { reachable } from '../lib/reach'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import type { Tone } from '../lib/status'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Page } from './page.svelte'
  import type { Domain, Route } from './types'

  let { page }: { page?: Page } = $props()

  const REDIRECT = ':redirect' // no service has such a name
  const TONES: Readonly<Record<string, Tone>> = { active: 'ok', pending: 'busy', failed: 'bad', expired: 'bad', conflict: 'bad' }
  const base = $derived(page ? `${page.path}/domains` : '/v1/domains')
  const domains = new Resource<{ domains: Domain[]; next: string | null }>(() => base)
  const listed = $derived((domains.value?.domains ?? []).filter((one) => one.dashboard === !page))
  const denied = $derived(page ? page.denied('run') : denial(live.who, 'admin'))
  let adding: Question
  let removing: Question
  let failed = $state('')
  let name = $state('')
  /** Of the route that is being removed. Empty: the whole domain. */
  let path = $state('')
  let method = $state('')
  let provider = $state('')
  let credentials = $state('')
  let certificate = $state('')
  let key = $state('')
  /** The route that the dialog changes. */
  let edited = $state.raw<Route | null>(null)
  /** A service's name, REDIRECT, or empty. */
  let target = $state('')
  let port = $state<number | null>(null)
  let redirect = $state('')
  let access = $state<'' | 'password' | 'open'>('')
  let user = $state('')
  let password = $state('')
  let strips = $state(false)
  let exempt = $state('')
  /** Of the domain whose route the dialog changes. */
  let editedMethod = $state('')

  const passes = $derived((method || editedMethod) === 'passthrough')
  const mayStrip = $derived(!passes && target !== REDIRECT && /\/./.test(name.trim()))
  const hasPassword = $derived(!passes && (access === 'password' || (access === '' && (edited?.user ?? null) !== null)))

  onMount(() => domains.watch(3000))

  async function send(verb: string, url: string, body?: Json): Promise<string> {
    const error = await ask(verb, url, body).then(() => '', reasonOf)
    await domains.refresh()
    return error
  }
  function routeFields(): Json {
    const leads = target === REDIRECT ? { redirect: redirect.trim() } : { ...(target === '' ? {} : { service: target }), ...(port === null ? {} : { port }) }
    if (passes) {
      return leads
    }
    const paths = exempt.split('\n').map((line) => line.trim()).filter((line) => line !== '')
    const stripped = (edited?.stripped_prefix ?? null) !== null
    const options = {
      ...(stripped === (mayStrip && strips) ? {} : { strip_prefix: !stripped }),
      ...(hasPassword && paths.join() !== (edited?.exempt_paths ?? []).join() ? { exempt_paths: paths } : {}),
    }
    return { ...leads, ...options, ...(access === 'password' ? { user: user.trim(), password } : access === 'open' ? { no_password: true } : {}) }
  }
  async function add(): Promise<string> {
    const details = method === 'dns' ? { dns_provider: provider, dns_env: await variablesOf('Credentials', credentials) } : method === 'custom' ? { certificate, key } : {}
    const [, host, rest] = /^([^/]*)(.*)$/.exec(name.trim()) ?? []
    return send('POST', base, { name: host, ...(rest ? { path: rest } : {}), ...(method === '' ? {} : { method }), ...details, ...routeFields() })
  }
  const urlOf = (domain: string, action = ''): string => `/v1/domains/${encodeURIComponent(domain)}${action}${page ? `?app=${page.name}` : ''}`
  async function renew(domain: string): Promise<void> {
    failed = await send('POST', urlOf(domain, '/renew'))
  }
  function edit(domain: string, route: Route | null, itsMethod = ''): void {
    edited = route
    editedMethod = itsMethod
    strips = (route?.stripped_prefix ?? null) !== null
    exempt = route?.exempt_paths?.join('\n') ?? ''
    name = domain + (route === null || route.path === '/' ? '' : route.path)
    target = route?.redirect ? REDIRECT : (route?.service ?? '')
    port = route?.port ?? null
    redirect = route?.redirect ?? ''
    user = route?.user ?? 'admin'
    method = access = ''
    adding.open()
  }
  function remove(domain: string, only: string): void {
    name = domain
    path = only
    removing.open()
  }
  function describe(route: Route): string {
    const leads = route.redirect === null ? `leads to ${route.service ?? 'the app'}${route.port === null ? '' : `, port ${route.port}`}` : `redirects to ${route.redirect}`
    return [
      route.problem === null ? leads : `leads nowhere, because ${route.problem}`,
      ...(route.stripped_prefix ? [`without the prefix ${route.stripped_prefix}`] : []),
      ...(route.user === null ? [] : [`with a password for ${route.user}`]),
      ...(route.exempt_paths?.length ? [`except for ${route.exempt_paths.join(' and ')}`] : []),
    ].join(', ')
  }
</script>

<section class="sect" aria-labelledby="domains-title" data-list="domains">
  <div class="bar">
    <h2 id="domains-title">{page ? 'Domains' : "The dashboard's domain"}</h2>
    <Act class="slim end" {denied} onpress={() => edit('', null)} data-add>Add a domain…</Act>
  </div>
  {#if domains.error !== ''}<p class="note warn">The domains could not be listed: {domains.error}</p>{/if}
  {#if failed !== ''}<p class="note bad" role="alert">{failed}</p>{/if}
  <ul class="items">
    {#each listed as domain (domain.name)}
      <li data-domain={domain.name}>
        <div class="what">
          {#if domain.url !== null && reachable([domain.url]) !== ''}
            <a href={domain.url + (domain.routes[0]?.path.slice(1) ?? '')} target="_blank" rel="noreferrer">{domain.name}</a>
          {:else}<strong>{domain.name}</strong>{/if}
          <span class="small">
            <span class="tag"><Shape tone={TONES[domain.state] ?? 'warn'} />{domain.state}</span>
            <span class="muted">
              {domain.method === 'passthrough' ? 'the app has its own certificate' : domain.certificate === null ? 'no certificate' : `certificate from ${domain.certificate.issuer}, valid until ${domain.certificate.not_after?.slice(0, 10) ?? 'an unknown date'}`}
            </span>
          </span>
          {#if domain.order?.progress ?? domain.error}<span class="small">{domain.order?.progress ?? domain.error}</span>{/if}
        </div>
        <div class="acts">
          {#if domain.method === 'http' || domain.method === 'dns'}
            <Act class="slim" {denied} onpress={() => renew(domain.name)} aria-label="Renew the certificate of {domain.name}">Renew</Act>
          {/if}
          <Act class="slim" {denied} onpress={() => remove(domain.name, '')} aria-label="Remove {domain.name}" data-remove>Remove…</Act>
        </div>
      </li>
      {#each page ? domain.routes : [] as route (route.path)}
        <li class="route" data-route={domain.name + route.path}>
          <div class="what">
            <span>{#if route.problem !== null}<Shape tone="bad" />{/if} <code>{route.path}</code> {describe(route)}</span>
            {#if route.user !== null && domain.method === 'none'}<span class="small">Without HTTPS, the password travels unencrypted.</span>{/if}
            {#if route.open_addresses.length > 0}<span class="small"><Shape tone="warn" /> The password does not protect {route.open_addresses.join(', ')}.</span>{/if}
          </div>
          <div class="acts">
            <Act class="slim" {denied} onpress={() => edit(domain.name, route, domain.method)} aria-label="Change {domain.name}{route.path}" data-change>Change…</Act>
            {#if domain.routes.length > 1}
              <Act class="slim" {denied} onpress={() => remove(domain.name, route.path)} aria-label="Remove the path {domain.name}{route.path}" data-remove-path>Remove…</Act>
            {/if}
          </div>
        </li>
      {/each}
    {:else}
      {#if domains.error === ''}<li class="muted">{domains.value === null ? 'Loading…' : "No domains. Point a domain's DNS record at the cluster, and add the domain here."}</li>{/if}
    {/each}
    {#if domains.value?.next}<li class="muted">There may be more domains. <code>flyrpc domains list {page?.name ?? ''}</code> lists all of them.</li>{/if}
  </ul>
</section>

<Question bind:this={adding} title={edited ? 'Change the route' : 'Add a domain'} verb={edited ? 'Save the route' : 'Add the domain'} submit={add} onclose={() => (credentials = key = password = '')}>
  <label>
    {page ? 'Domain, with an optional path' : 'Domain'}
    <input class="field" required readonly={edited !== null} placeholder={page ? 'shop.example.org' : 'dash.example.org'} autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={name} data-name />
  </label>
  <label>
    Certificate
    <select class="field" bind:value={method} data-method>
      <option value="">{edited ? 'Unchanged' : 'Automatic'}</option>
      <option value="dns">Automatic, with a DNS challenge</option>
      <option value="custom">My own certificate</option>
      {#if page}<option value="passthrough">The app's own: pass TLS on to it</option>{/if}
      {#if page}<option value="none">None: HTTP only</option>{/if}
    </select>
  </label>
  {#if method === 'dns'}
    <label>DNS provider <input class="field" required placeholder="cloudflare" autocapitalize="off" spellcheck="false" bind:value={provider} /></label>
    <label>Credentials, one NAME=value per line <textarea class="field mono" rows="2" autocomplete="off" spellcheck="false" bind:value={credentials}></textarea></label>
  {:else if method === 'custom'}
    <label>Certificate chain (PEM) <textarea class="field mono" rows="3" required spellcheck="false" bind:value={certificate}></textarea></label>
    <label>Private key (PEM) <textarea class="field mono" rows="3" required autocomplete="off" spellcheck="false" bind:value={key}></textarea></label>
  {/if}
  {#if page}
    <label>
      Leads to
      <select class="field" required={(edited?.service ?? edited?.redirect ?? null) !== null} bind:value={target} onchange={() => (port = null)} data-target>
        {#if (edited?.service ?? edited?.redirect ?? null) === null}<option value="">{passes ? "The app's HTTPS port" : "The app's web port"}</option>{/if}
        {#each page.detail?.processes ?? [] as process (process.name)}<option value={process.name}>The service {process.name}</option>{/each}
        {#if !passes || target === REDIRECT}<option value={REDIRECT}>A redirect</option>{/if}
      </select>
    </label>
    {#if target === REDIRECT}
      <label>Redirect to <input class="field" required placeholder="https://example.org" autocapitalize="off" spellcheck="false" bind:value={redirect} data-redirect /></label>
    {:else if target !== ''}
      <label>Port on which it listens <input class="field" type="number" min="1" max="65535" placeholder={passes ? 'its HTTPS port' : 'its web port'} bind:value={port} data-port /></label>
    {/if}
    {#if mayStrip}<label class="check"><input type="checkbox" bind:checked={strips} data-strip /> Remove the path from requests, so that the app sees /</label>{/if}
  {/if}
  {#if page && passes}
    <p class="muted small">The edges cannot read this traffic, so the domain can have no path, password or redirect.</p>
  {:else if page}
    <label>
      Password
      <select class="field" bind:value={access} data-access>
        <option value="">{edited ? 'Unchanged' : 'None'}</option>
        {#if edited?.user !== null}<option value="open">{edited ? 'Remove the password' : 'None, even below a path that has one'}</option>{/if}
        <option value="password">Set a password</option>
      </select>
    </label>
    {#if access === 'password'}
      <label>User <input class="field" required autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={user} /></label>
      <label>New password <input class="field" type="password" required minlength="8" autocomplete="new-password" bind:value={password} data-password /></label>
    {/if}
    {#if hasPassword}
      <label>Paths that need no password, one per line <textarea class="field mono" rows="2" placeholder="/api/webhooks" autocapitalize="off" spellcheck="false" bind:value={exempt} data-exempt></textarea></label>
    {/if}
  {/if}
</Question>
<Question
  bind:this={removing}
  title="Remove {name}{path}?"
  verb={path === '' ? 'Remove the domain' : 'Remove the path'}
  danger
  submit={() => send('DELETE', urlOf(name) + (path === '' ? '' : `&path=${encodeURIComponent(path)}`))}
>
  {#if path === ''}<p>The cluster stops serving {page?.name ?? 'the dashboard'} at this domain.</p>
  {:else}<p>The next shorter path then serves these requests, with its own password or with none.</p>{/if}
</Question>

<style>
  .items > .route {
    padding-left: var(--s4);
  }
</style>
