<!--
  AddMachine - the button that says how another computer becomes a part of the cluster: over SSH with the client,
  which it offers for download, or by hand with a join token that it creates. /machines?add=1 opens it.
-->
<script lang="ts">
  import { onMount } from 'svelte'
  import { apiUrl } from '../core/early'
  import { ask, get, reasonOf, text, time } from '../lib/api'
  import { bytes, dayClock, word } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import Command from './Command.svelte'

  interface Release {
    version: string | null
    problem: string | null
    files: { name: string; bytes: number }[]
  }

  let dialog: HTMLDialogElement
  let button: HTMLButtonElement
  let release = $state<Release>()
  let releaseError = $state('')
  let holdsKeys = $state(false)
  let token = $state<{ text: string; expiresMs: number }>()
  let tokenError = $state('')
  let busy = $state(false)

  const holders = $derived(live.members.filter((one) => one.roles.split(',').includes('admit')))
  const region = $derived(live.node.region || live.regions.find((one) => one.machines > 0)?.code)
  const join = $derived(`sudo flynode join --host${region === undefined ? '' : ` --region ${word(region)}`}`)
  const files = $derived(release?.files ?? [])
  const clients = $derived(files.filter((one) => one.name.startsWith('flyrpc-')))
  const total = $derived(files.reduce((sum, one) => sum + one.bytes, 0))

  async function open(): Promise<void> {
    holdsKeys = holders.length < 3
    dialog.showModal()
    try {
      release = await get<Release>('/v1/release')
      releaseError = ''
    } catch (thrown) {
      release = undefined
      releaseError = reasonOf(thrown)
    }
  }

  async function createToken(): Promise<void> {
    if (busy) {
      return
    }
    busy = true
    forgetToken()
    try {
      const answer = await ask('POST', '/v1/join-tokens', { roles: holdsKeys ? ['peer', 'edge', 'dash', 'admit'] : ['peer', 'edge'] })
      token = dialog.open ? { text: text(answer, 'token'), expiresMs: time(answer, 'expires_at') } : undefined
    } catch (thrown) {
      tokenError = reasonOf(thrown)
    } finally {
      busy = false
    }
  }

  function forgetToken(): void {
    token = undefined
    tokenError = ''
  }

  onMount(() => {
    if (route.get('add') !== '') {
      route.set('add', '')
      button.focus() // it has the focus again when the dialog is closed
      void open()
    }
  })
</script>

<button class="button main" data-add bind:this={button} onclick={() => void open()}>Add a machine…</button>
<dialog bind:this={dialog} aria-labelledby="add-title" onclose={forgetToken}>
  <h2 id="add-title">Add a machine</h2>
  <section data-way="ssh">
    <h3>Over SSH</h3>
    <p>On a Linux computer that is signed in as an administrator, run:</p>
    <Command text="flyrpc machines add USER@HOST" />
    {#if files.length > 0}
      <p class="muted small">
        The command installs the release that is beside <code>flyrpc</code>. Download and unpack the
        <a href={apiUrl('/v1/release.tar')} download data-release>whole release</a> ({bytes(total)}), which includes the client.
      </p>
      {#if clients.length > 0}
        <p class="muted small">
          To deploy apps, the client alone is enough. Make it executable with <code>chmod +x</code>:
          {#each clients as client, i (client.name)}{i > 0 ? ', ' : ''}<a href={apiUrl(`/v1/release/${client.name}`)} download data-client>{client.name}</a>{/each}.
        </p>
      {/if}
    {/if}
    {#if releaseError !== '' || release?.problem}
      <p class={files.length > 0 ? 'note warn' : 'muted small'} data-release-problem>
        {files.length > 0 ? 'Check the version' : 'Nothing to download'}: {releaseError || release?.problem}
      </p>
    {/if}
  </section>
  <section data-way="token">
    <h3>By hand</h3>
    <p>Install Flylight on the new machine, and run <code>flynode join</code> there with a join token.</p>
    {#if !live.has('admin')}
      <p class="muted small">Your token lacks the scope "admin". Ask an administrator for a join token.</p>
    {:else if !holders.some((one) => one.state === 'alive')}
      <p class="muted small">No node with the role "admit" is running. Start one first.</p>
    {:else}
      <label class="small">
        <input type="checkbox" bind:checked={holdsKeys} disabled={busy} onchange={forgetToken} />
        Give the machine the cluster's keys and a dashboard. With three such machines, the cluster survives the loss of any one.
      </label>
      <div><button class="button" aria-disabled={busy} onclick={() => void createToken()} data-create>Create a join command</button></div>
    {/if}
    {#if token !== undefined}
      <Command text="{join} {token.text}" />
      <p class="muted small" role="status">The command works once, until {dayClock(token.expiresMs)}. It is not shown again.</p>
    {:else if tokenError !== ''}
      <p class="note bad" role="alert">{tokenError}</p>
    {/if}
  </section>
  <section data-way="file">
    <h3>As a row of the machines file</h3>
    <p>A machine that users only reserve needs no Flylight. List it in a CSV file, and upload that with the button <b>Machines file</b>.</p>
  </section>
  <div class="acts"><button class="button" onclick={() => dialog.close()}>Close</button></div>
</dialog>

<style>
  dialog {
    width: min(600px, calc(100vw - 32px));
  }
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    margin-top: var(--s4);
    overflow-wrap: anywhere;
  }
  label {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
  }
  input {
    flex: none;
  }
  a {
    text-decoration: underline;
    white-space: nowrap;
  }
  .acts {
    display: flex;
    justify-content: flex-end;
    margin-top: var(--s4);
  }
</style>
