<!--
  AddMachine - the button that says how another computer becomes a part of the cluster, and its steps as
  commands to copy. /machines?add=1 opens it.
-->
<script lang="ts">
  import { onMount } from 'svelte'
  import { word } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import Command from './Command.svelte'

  let dialog: HTMLDialogElement
  let button: HTMLButtonElement
  const admits = $derived(live.members.filter((one) => one.state === 'alive' && one.roles.split(',').includes('admit')))
  const region = $derived(live.node.region || (live.regions.find((one) => one.machines > 0)?.code ?? 'SIN'))

  onMount(() => {
    if (route.get('add') !== '') {
      route.set('add', '')
      button.focus() // it has the focus again when the dialog is closed
      dialog.showModal()
    }
  })
</script>

<button class="button main" data-add bind:this={button} onclick={() => dialog.showModal()}>Add a machine…</button>
<dialog bind:this={dialog} aria-labelledby="add-title">
  <h2 id="add-title">Add a machine</h2>
  <ol>
    <li>
      <p>On the new Debian 12 machine, install Flylight from the source directory:</p>
      <Command text="./deploy/install" />
    </li>
    <li>
      <p>On your computer, create a join token. The token admits one machine and expires in an hour:</p>
      <Command text="flyrpc join-token create" />
      {#if !live.has('admin')}
        <p class="muted small">Your token lacks the scope "admin". Ask an administrator to run this command.</p>
      {:else if admits.length === 0}
        <p class="muted small">No node with the role "admit" is running. Start one first.</p>
      {/if}
    </li>
    <li>
      <p>On the new machine, run this command and paste the join token:</p>
      <Command text="sudo flynode join --host --region {word(region)} -" />
    </li>
  </ol>
  <p class="muted">The machine appears here once it has joined.</p>
  <div class="acts"><button class="button" onclick={() => dialog.close()}>Close</button></div>
</dialog>

<style>
  dialog {
    width: min(600px, calc(100vw - 32px));
  }
  ol {
    display: grid;
    gap: var(--s4);
    margin: var(--s4) 0;
    counter-reset: step;
  }
  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    padding-left: 1.75rem;
    counter-increment: step;
  }
  li > p:first-child::before {
    content: counter(step);
    float: left;
    margin-left: -1.75rem;
    color: var(--soft);
  }
  .acts {
    display: flex;
    justify-content: flex-end;
    margin-top: var(--s4);
  }
</style>
