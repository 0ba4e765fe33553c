<!-- Settings - the cluster's checks, the webhook that is told when one of them fails, and the heartbeat. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import Domains from '../app/Domains.svelte'
  import { ask, reasonOf, type Json } from '../lib/api'
  import { dayClock } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Act from '../parts/Act.svelte'
  import Checks from '../parts/Checks.svelte'
  import ClusterAudience from '../parts/ClusterAudience.svelte'
  import Credentials from '../parts/Credentials.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'

  interface Delivery {
    readonly time: string
    readonly summary: string
    readonly error: string | null
  }
  interface Webhook {
    readonly origin: string | null
    readonly by: string | null
    readonly notices: boolean
    readonly alerts: readonly { readonly key: string; readonly summary: string; readonly open: boolean; readonly delivered: boolean }[]
    readonly last: Delivery | null
    readonly test: Delivery | null
    readonly check_error: string | null
    readonly heartbeat_origin: string | null
    readonly heartbeat: Delivery | null
  }

  const denied = $derived(denial(live.who, 'admin'))
  const webhook = new Resource<Webhook>(() => (denied === '' ? '/v1/webhook' : ''))
  const origin = $derived(webhook.value?.origin ?? null)
  const beatOrigin = $derived(webhook.value?.heartbeat_origin ?? null)
  let setting: Question
  let removing: Question
  let settingBeat: Question
  let removingBeat: Question
  let url = $state('')
  let testing = $state(false)
  let failed = $state('')

  onMount(() => webhook.watch(3000))

  async function send(method: string, path: string, body?: Json): Promise<string> {
    const error = await ask(method, path, body).then(() => '', reasonOf)
    await webhook.refresh()
    return error
  }
  async function setNotices(posts: boolean): Promise<void> {
    failed = await send(posts ? 'PUT' : 'DELETE', '/v1/webhook/notices')
  }
  async function test(): Promise<void> {
    testing = true
    failed = await send('POST', '/v1/webhook/test')
    testing = false
  }
</script>

{#snippet delivery(title: string, one: Delivery | null | undefined)}
  {#if one}
    <li class="marked" data-delivery={title}>
      <Shape tone={one.error === null ? 'ok' : 'bad'} />
      <div class="what">
        <span>{title}: {one.error ?? 'delivered'}</span>
        <span class="muted small">{dayClock(Date.parse(one.time), true)}{one.summary === '' ? '' : `, “${one.summary}”`}</span>
      </div>
    </li>
  {/if}
{/snippet}

<div class="head"><h1 tabindex="-1">Settings</h1></div>

<Checks />
<ClusterAudience />

<section class="sect" aria-labelledby="webhook-title">
  <div class="bar">
    <h2 id="webhook-title">Notifications</h2>
    <span class="acts end">
      {#if origin !== null}
        <Act class="slim" denied={denied || (testing ? 'A test is in progress.' : '')} onpress={() => void test()} data-test>{testing ? 'Sending…' : 'Send a test'}</Act>
        <Act class="slim" {denied} onpress={() => removing.open()} data-off>Turn off…</Act>
      {/if}
      <Act class="slim" {denied} onpress={() => setting.open()} data-set>{origin === null ? 'Set a webhook…' : 'Change…'}</Act>
    </span>
  </div>
  <p class="muted about">
    The cluster calls a webhook once when an app goes down, a host dies, a backup fails, or a disk or certificate nears its end. It calls the webhook once more on
    recovery.
  </p>
  {#each [failed, webhook.error, webhook.value?.check_error ? `The checks cannot run: ${webhook.value.check_error}` : ''].filter((one) => one !== '') as error, i (i)}
    <p class="note bad" role="alert">{error}</p>
  {/each}
  <ul class="items" aria-live="polite">
    <li data-webhook>
      {#if denied !== ''}<span class="muted">Only admins can see and set the webhook. {denied}</span>
      {:else if webhook.value === null}<span class="muted">{webhook.error === '' ? 'Loading…' : 'The state is unknown.'}</span>
      {:else if origin === null}<span class="muted">Notifications are off.</span>
      {:else}<div class="what"><strong>{origin}/…</strong><span class="muted small">set by {webhook.value.by}; the rest of the URL is secret</span></div>{/if}
    </li>
    {#if origin !== null}
      {const posts = $derived(webhook.value?.notices === true)}
      <li data-posts-notices>
        <div class="what"><span>Notices of reservations are {posts ? 'posted' : 'not posted'}</span><span class="muted small">They name the owner when a turn or a booking begins, before the end, and when somebody else ends it.</span></div>
        <div class="acts"><Act class="slim" {denied} onpress={() => void setNotices(!posts)}>{posts ? 'Stop posting' : 'Post them'}</Act></div>
      </li>
    {/if}
    {@render delivery('Last notification', webhook.value?.last)}
    {@render delivery('Last test', webhook.value?.test)}
    {#each webhook.value?.alerts ?? [] as alert (alert.key)}
      <li class="marked">
        <Shape tone={alert.open ? 'bad' : 'ok'} />
        <div class="what"><span>{alert.summary}</span><span class="muted small">{alert.open ? 'open' : 'resolved'}, {alert.delivered ? 'delivered' : 'not delivered yet'}</span></div>
      </li>
    {/each}
  </ul>
</section>

<section class="sect" aria-labelledby="heartbeat-title">
  <div class="bar">
    <h2 id="heartbeat-title">Heartbeat</h2>
    <span class="acts end">
      {#if beatOrigin !== null}<Act class="slim" {denied} onpress={() => removingBeat.open()} data-heartbeat-off>Turn off…</Act>{/if}
      <Act class="slim" {denied} onpress={() => settingBeat.open()} data-heartbeat-set>{beatOrigin === null ? 'Set a heartbeat…' : 'Change…'}</Act>
    </span>
  </div>
  <p class="muted about">A cluster that is down cannot call a webhook. It requests this URL once a minute, so an outside service can alert you when the requests stop.</p>
  <ul class="items" aria-live="polite">
    <li data-heartbeat>
      {#if denied !== ''}<span class="muted">Only admins can see and set the heartbeat.</span>
      {:else if webhook.value === null}<span class="muted">{webhook.error === '' ? 'Loading…' : 'The state is unknown.'}</span>
      {:else if beatOrigin === null}<span class="muted">The heartbeat is off.</span>
      {:else}<div class="what"><strong>{beatOrigin}/…</strong><span class="muted small">the rest of the URL is secret</span></div>{/if}
    </li>
    {@render delivery('Last heartbeat', webhook.value?.heartbeat)}
  </ul>
</section>

{#if denied === ''}<Domains />{/if}
<Credentials />

<p class="same">Command line: <code>flyrpc notify set URL</code>, <code>flyrpc notify heartbeat URL</code>, <code>flyrpc doctor</code></p>

<Question bind:this={setting} title="Set the webhook" verb="Save the webhook" submit={() => send('PUT', '/v1/webhook', { url: url.trim() })} onclose={() => (url = '')}>
  <label>URL <input class="field" type="url" required pattern="https?://.+" placeholder="https://chat.example/hooks/…" autocomplete="off" spellcheck="false" bind:value={url} /></label>
  <p class="muted small">The cluster posts JSON with the fields <code>text</code> and <code>content</code>, which chat services display.</p>
</Question>
<Question bind:this={removing} title="Turn notifications off?" verb="Turn off" danger submit={() => send('DELETE', '/v1/webhook')}>
  <p>The cluster forgets the URL, and reports no further failure or recovery.</p>
</Question>
<Question bind:this={settingBeat} title="Set the heartbeat" verb="Save the heartbeat" submit={() => send('PUT', '/v1/heartbeat', { url: url.trim() })} onclose={() => (url = '')}>
  <label>URL <input class="field" type="url" required pattern="https?://.+" placeholder="https://ping.example/…" autocomplete="off" spellcheck="false" bind:value={url} /></label>
  <p class="muted small">Allow at least three minutes between requests at the service.</p>
</Question>
<Question bind:this={removingBeat} title="Turn the heartbeat off?" verb="Turn off" danger submit={() => send('DELETE', '/v1/heartbeat')}>
  <p>The cluster forgets the URL. The outside service will report the missing requests.</p>
</Question>

<style>
  .about {
    max-width: 46rem;
    padding-bottom: var(--s3);
  }
</style>
