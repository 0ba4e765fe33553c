<!-- Domains - an app's domains and their certificates. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { foundHere } from '../lib/api'
  import { variablesOf } from '../lib/apps'
  import { Resource } from '../lib/resource.svelte'
  import type { Tone } from '../lib/status'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Page } from './page.svelte'
  import type { Domain } from './types'

  let { page }: { page: Page } = $props()

  const TONES: Readonly<Record<string, Tone>> = { active: 'ok', pending: 'busy', failed: 'bad', expired: 'bad', conflict: 'bad' }
  const domains = new Resource<{ domains: Domain[]; next: string | null }>(() => `${page.path}/domains`)
  const denied = $derived(page.denied('run'))
  let adding: Question
  let removing: Question
  let name = $state('')
  let method = $state('')
  let provider = $state('')
  let credentials = $state('')
  let certificate = $state('')
  let key = $state('')

  onMount(() => domains.watch(3000))

  async function send(verb: string, path: string, body?: Record<string, unknown>): Promise<string> {
    const error = await page.send(verb, path, body)
    await domains.refresh()
    return error
  }
  async function add(): Promise<string> {
    const details = method === 'dns' ? { dns_provider: provider, dns_env: variablesOf('Credentials', credentials) } : method === 'custom' ? { certificate, key } : {}
    return send('POST', `${page.path}/domains`, { name: name.trim(), ...(method === '' ? {} : { method }), ...details })
  }
  const pathOf = (domain: string, action = ''): string => `/v1/domains/${encodeURIComponent(domain)}${action}?app=${page.name}`
  async function renew(domain: string): Promise<void> {
    page.progress = null
    page.failed = await send('POST', pathOf(domain, '/renew'))
  }
  function ask(question: Question, domain: string): void {
    name = domain
    question.open()
  }
</script>

<section class="sect" aria-labelledby="domains-title" data-list="domains">
  <div class="bar">
    <h2 id="domains-title">Domains</h2>
    <Act class="slim end" {denied} onpress={() => ask(adding, '')} data-add>Add a domain…</Act>
  </div>
  {#if domains.error !== ''}<p class="note warn">The domains could not be listed: {domains.error}</p>{/if}
  <ul class="items">
    {#each domains.value?.domains ?? [] as domain (domain.name)}
      <li data-domain={domain.name}>
        <div class="what">
          {#if domain.url !== null && foundHere(domain.url)}<a href={domain.url} target="_blank" rel="noreferrer">{domain.name}</a>{:else}<strong>{domain.name}</strong>{/if}
          <span class="small">
            <span class="tag"><Shape tone={TONES[domain.state] ?? 'warn'} />{domain.state}</span>
            <span class="muted">
              {domain.certificate === null ? 'no certificate' : `certificate from ${domain.certificate.issuer}, valid until ${domain.certificate.not_after?.slice(0, 10) ?? 'an unknown date'}`}
            </span>
          </span>
          {#if domain.order?.progress ?? domain.error}<span class="small">{domain.order?.progress ?? domain.error}</span>{/if}
        </div>
        <div class="acts">
          {#if domain.method === 'http' || domain.method === 'dns'}
            <Act class="slim" {denied} onpress={() => void renew(domain.name)} aria-label="Renew the certificate of {domain.name}">Renew</Act>
          {/if}
          <Act class="slim" {denied} onpress={() => ask(removing, domain.name)} aria-label="Remove {domain.name}" data-remove>Remove…</Act>
        </div>
      </li>
    {:else}
      {#if domains.error === ''}<li class="muted">{domains.value === null ? 'Loading…' : "No domains. Point a domain's DNS record at the cluster, and add the domain here."}</li>{/if}
    {/each}
    {#if domains.value?.next}<li class="muted">The app has more domains. <code>flyrpc domains list {page.name}</code> lists all of them.</li>{/if}
  </ul>
</section>

<Question bind:this={adding} title="Add a domain" verb="Add the domain" submit={add} onclose={() => (credentials = key = '')}>
  <label>Domain <input class="field" required placeholder="shop.example.org" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={name} data-name /></label>
  <label>
    Certificate
    <select class="field" bind:value={method} data-method>
      <option value="">Automatic</option>
      <option value="dns">Automatic, with a DNS challenge</option>
      <option value="custom">My own certificate</option>
      <option value="none">None: HTTP only</option>
    </select>
  </label>
  {#if method === 'dns'}
    <label>DNS provider <input class="field" required placeholder="cloudflare" autocapitalize="off" spellcheck="false" bind:value={provider} /></label>
    <label>Credentials, one NAME=value per line <textarea class="field mono" rows="2" autocomplete="off" spellcheck="false" bind:value={credentials}></textarea></label>
  {:else if method === 'custom'}
    <label>Certificate chain (PEM) <textarea class="field mono" rows="3" required spellcheck="false" bind:value={certificate}></textarea></label>
    <label>Private key (PEM) <textarea class="field mono" rows="3" required autocomplete="off" spellcheck="false" bind:value={key}></textarea></label>
  {/if}
</Question>
<Question bind:this={removing} title="Remove {name}?" verb="Remove the domain" danger submit={() => send('DELETE', pathOf(name))}>
  <p>The cluster stops serving {page.name} at this domain.</p>
</Question>
