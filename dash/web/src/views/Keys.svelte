<!-- Keys - the user's public SSH keys, with which the gate on a machine admits its holder. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { ask } from '../lib/api'
  import { clock } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Act from '../parts/Act.svelte'
  import Command from '../parts/Command.svelte'
  import Question from '../parts/Question.svelte'
  import { chooseAccount, login, sshCommand } from '../plan/ssh.svelte'

  interface Key {
    readonly fingerprint: string
    readonly key: string | null
    readonly title: string | null
    readonly added_at: string | null
    readonly added_by: string
  }

  const EVERY_MS = 15_000
  /** Far above any public key. */
  const FILE_MAX = 20_000

  const list = new Resource<{ keys: Key[] }>(() => (live.has('read') ? '/v1/ssh-keys' : ''))
  onMount(() => list.watch(EVERY_MS))

  let adding: Question
  let removing: Question
  let typed = $state('')
  let chosen = $state.raw<Key | null>(null)

  const denied = $derived(denial(live.who, 'launch'))
  const nameOf = (key: Key | null): string => key?.title ?? key?.fingerprint ?? ''

  async function change(request: Promise<unknown>): Promise<string> {
    const error = await request.then(() => '', refusalText)
    await list.refresh()
    return error
  }

  /** A private key must not leave this computer, not even to be refused. */
  async function add(): Promise<string> {
    if (/PRIVATE KEY|^PuTTY-User-Key-File/.test(typed)) {
      typed = ''
      return 'This is a private key, so it was not sent. Use the file of the same name that ends in .pub.'
    }
    return change(ask('POST', '/v1/ssh-keys', { key: typed.trim() }))
  }

  async function read(file: File | undefined): Promise<void> {
    typed = (await file?.slice(0, FILE_MAX).text()) ?? typed
    adding.clear()
  }

  function askAdd(): void {
    typed = ''
    adding.open()
  }
  function askRemove(key: Key): void {
    chosen = key
    removing.open()
  }
</script>

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/reservations">Reservations</a> /</nav>
<div class="head">
  <h1 tabindex="-1">Your SSH keys</h1>
  <div class="tools"><Act class="main" {denied} onpress={askAdd}>Add a key…</Act></div>
</div>

<section class="sect" aria-label="Keys" data-keys>
  <p class="muted lead">A machine with the lab's gate admits these keys while you hold it, or are its holder's guest.</p>
  {#if list.error !== ''}<p class="note bad" role="alert">The keys could not be listed: {list.error}</p>{/if}
  <ul class="items">
    {#each list.value?.keys ?? [] as key (key.fingerprint)}
      <li>
        <div class="what">
          <span><strong>{key.title ?? 'Without a title'}</strong> <span class="muted">{key.key?.split(' ')[0]}</span></span>
          <span class="mono small">{key.fingerprint}</span>
          {#if key.added_at !== null}<span class="muted small numbers">Added by {key.added_by} at {clock(Date.parse(key.added_at), live.now)}</span>{/if}
        </div>
        <div class="acts"><Act class="slim" {denied} onpress={() => askRemove(key)} aria-label="Remove {nameOf(key)}">Remove…</Act></div>
      </li>
    {:else}
      <li class="muted">{list.error !== '' ? 'They are not known.' : list.value === null ? 'Loading…' : 'You have none.'}</li>
    {/each}
  </ul>
</section>

<section class="sect form account" aria-labelledby="account-title">
  <h2 id="account-title">The command of a reservation</h2>
  <label>Your account on the machines, which this browser remembers<input class="field" placeholder="e.g. lab" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={() => login.account, chooseAccount} /></label>
  <p class="muted">A reservation then shows <code>{sshCommand('ADDRESS', login.account)}</code>.</p>
</section>
<p class="same">Command line: <code>flyrpc users key add ~/.ssh/id_ed25519.pub</code>, <code>flyrpc users key list</code></p>

<Question bind:this={adding} title="Add an SSH key" verb="Add" submit={add}>
  <label>Public key<textarea class="field mono" rows="4" required placeholder="ssh-ed25519 AAAA… you@laptop" autocapitalize="off" spellcheck="false" bind:value={typed}></textarea></label>
  <label>Or its file, such as id_ed25519.pub<input type="file" onchange={(event) => void read(event.currentTarget.files?.[0])} /></label>
  <p class="muted small">If you have no key yet, this makes one in the folder .ssh of your home, on Linux, macOS and Windows:</p>
  <Command text="ssh-keygen -t ed25519" />
</Question>
<Question bind:this={removing} title="Remove {nameOf(chosen)}?" verb="Remove" danger submit={() => change(ask('DELETE', `/v1/ssh-keys?fingerprint=${encodeURIComponent(chosen?.fingerprint ?? '')}`))}>
  <p>The key opens no new login. Those that are open stay.</p>
</Question>

<style>
  .lead {
    margin-bottom: var(--s3);
  }
  .items > li {
    align-items: center;
  }
  .account {
    max-width: 28rem;
    gap: var(--s3);
  }
</style>
