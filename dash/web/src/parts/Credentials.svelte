<!-- Credentials - the user's registry logins, git tokens and deploy keys, which the cluster's deploys use. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { ApiError, ask, reasonOf, text } from '../lib/api'
  import { dayClock } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import Command from './Command.svelte'
  import Question from './Question.svelte'

  type Kind = 'registry' | 'git_token' | 'deploy_key'
  interface Credential {
    readonly target: string
    readonly kind: Kind
    readonly user: string | null
    readonly stored_at: string
    readonly verified: boolean
    readonly public_key: string | null
    readonly host_key_fingerprint: string | null
  }

  const KINDS: Record<Kind, { readonly title: string; readonly label: string; readonly example: string; readonly pattern: string }> = {
    registry: { title: 'Registry login', label: 'Registry', example: 'ghcr.io', pattern: '[^@]+' },
    git_token: { title: 'Git token (HTTPS)', label: 'URL of a host, group or repository', example: 'https://github.com/acme', pattern: 'https://.+' },
    deploy_key: { title: 'Deploy key (SSH)', label: 'SSH address of the repository', example: 'git@github.com:acme/shop.git', pattern: '.+@.+' },
  }
  const empty = (): { target: string; user: string; secret: string; key: string; host_key: string; skip_verification: boolean } => ({ target: '', user: '', secret: '', key: '', host_key: '', skip_verification: false })

  const denied = $derived(denial(live.who, 'run'))
  const stored = new Resource<{ readonly credentials: readonly Credential[] }>(() => '/v1/credentials')
  let adding: Question
  let removing: Question
  let title: HTMLElement
  let kind = $state<Kind>('registry')
  let form = $state(empty())
  let chosen = $state('')
  let checking = $state('')
  let outcome = $state('')
  let failed = $state('')

  onMount(() => stored.watch(10000))

  /** The hint of a failed check names an option, for which the form has a checkbox. */
  const refusalOf = (thrown: unknown): string => (thrown instanceof ApiError && thrown.code === 'FAILED_PRECONDITION' ? `${thrown.message}. Nothing was stored.` : reasonOf(thrown))

  async function store(body: Record<string, string | boolean>): Promise<string> {
    outcome = failed = ''
    const error = await ask('PUT', '/v1/credentials', body).then((reply) => {
      const note = reply['note']
      outcome = `${text(reply, 'target')} is stored${typeof note === 'string' ? `, but not verified: ${note}.` : ' and verified.'}`
      return ''
    }, refusalOf)
    await stored.refresh()
    return error
  }
  function add(): Promise<string> {
    const common = { target: form.target.trim(), secret: form.secret, skip_verification: form.skip_verification }
    return store(kind === 'deploy_key' ? { ...common, secret: form.key.trim(), host_key: form.host_key.trim() } : { ...common, user: form.user.trim() })
  }
  async function verify(target: string): Promise<void> {
    checking = target
    failed = await store({ target })
    checking = ''
  }
  function confirmRemoval(target: string): void {
    chosen = target
    removing.open()
  }
  async function remove(): Promise<string> {
    outcome = failed = ''
    const error = await ask('DELETE', `/v1/credentials?target=${encodeURIComponent(chosen)}`).then(() => '', reasonOf)
    await stored.refresh()
    return error
  }
  /** A removal takes the button that had the focus. */
  function keepFocus(): void {
    if (!stored.value?.credentials.some((one) => one.target === chosen)) {
      title.focus()
    }
  }
</script>

<section class="sect" aria-labelledby="credentials-title" data-credentials>
  <div class="bar">
    <h2 id="credentials-title" tabindex="-1" bind:this={title}>Credentials</h2>
    <span class="acts end"><Act class="slim" {denied} onpress={() => adding.open()} data-credential-add>Add a credential…</Act></span>
  </div>
  <p class="muted about">Your deploys and followed branches use these for private registries and repositories. Other users cannot use them, and nobody can read a secret back.</p>
  {#each [failed, stored.error].filter((one) => one !== '') as error, i (i)}<p class="note bad" role="alert">{error}</p>{/each}
  {#if outcome !== ''}<p class="note" role="status">{outcome}</p>{/if}
  <ul class="items" aria-live="polite">
    {#each stored.value?.credentials ?? [] as one (one.target)}
      <li data-credential={one.target}>
        <div class="what">
          <strong>{one.target}</strong>
          <span class="muted small">
            {KINDS[one.kind].title}{one.user === null ? '' : `, user ${one.user}`}, stored {dayClock(Date.parse(one.stored_at), true)}, {one.verified ? 'verified' : 'not verified'}
          </span>
        </div>
        <span class="acts end">
          {#if one.public_key !== null}
            <Act class="slim" denied={denied || (checking === '' ? '' : 'A check is in progress.')} onpress={() => verify(one.target)} data-credential-verify>{checking === one.target ? 'Verifying…' : 'Verify'}</Act>
          {/if}
          <Act class="slim" {denied} onpress={() => confirmRemoval(one.target)} data-credential-remove>Remove…</Act>
        </span>
        {#if one.public_key !== null}
          <div class="what key">
            <span class="muted small">The repository needs this public key as a read-only deploy key:</span>
            <Command text={one.public_key} />
            <span class="muted small">Pinned host key: {one.host_key_fingerprint}</span>
          </div>
        {/if}
      </li>
    {:else}
      <li class="muted">{stored.value !== null ? 'You have stored no credentials.' : stored.error === '' ? 'Loading…' : 'The state is unknown.'}</li>
    {/each}
  </ul>
</section>

<Question bind:this={adding} title="Add a credential" verb="Store the credential" submit={add} onclose={() => (form = empty())}>
  <label>
    Kind
    <select class="field" bind:value={kind}>
      {#each Object.entries(KINDS) as [value, about] (value)}<option {value}>{about.title}</option>{/each}
    </select>
  </label>
  <label>{KINDS[kind].label} <input class="field" required pattern={KINDS[kind].pattern} placeholder={KINDS[kind].example} autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={form.target} data-credential-target /></label>
  {#if kind === 'deploy_key'}
    <label>Private key <textarea class="field" rows="3" placeholder="Leave empty to generate a key" autocomplete="off" spellcheck="false" bind:value={form.key}></textarea></label>
    <label>Host key <input class="field" placeholder="SHA256:…, or empty to pin the server's key" autocomplete="off" spellcheck="false" bind:value={form.host_key} data-host-key /></label>
  {:else}
    <label>User name{kind === 'registry' ? '' : ' (optional)'} <input class="field" required={kind === 'registry'} autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={form.user} data-credential-user /></label>
    <label>{kind === 'registry' ? 'Password or token' : 'Token'} <input class="field" type="password" required autocomplete="new-password" bind:value={form.secret} /></label>
  {/if}
  <label class="check"><input type="checkbox" bind:checked={form.skip_verification} /> Do not try the credential on its server</label>
</Question>
<Question bind:this={removing} title="Remove the credential?" verb="Remove" danger submit={remove} onclose={keepFocus}>
  <p>Apps keep running, but new deploys can no longer use the credential for {chosen}. It stays valid on its server until you revoke it there.</p>
</Question>

<style>
  .about {
    max-width: 46rem;
    padding-bottom: var(--s3);
  }
  .items .key {
    flex-basis: 100%;
  }
</style>
