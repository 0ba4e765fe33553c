<!--
  Launch - the button that launches a VM, and its dialog: where, and how large. The VM's page follows.
-->
<script lang="ts">
  import { flushSync } from 'svelte'
  import { bytes, plural } from '../lib/format'
  import { launcher } from '../lib/launcher.svelte'
  import { live } from '../lib/live.svelte'
  import { near } from '../lib/near.svelte'
  import { fullWord } from '../lib/status'
  import TermsFields, { filled, type Typed } from './TermsFields.svelte'

  let dialog: HTMLDialogElement
  /** What is in the dialog follows every region, so it is there only while somebody looks. */
  let open = $state(false)
  let place = $state('')
  let cores = $state<number | null>(launcher.cores)
  let memory = $state<number | null>(launcher.memoryGb)
  let typed = $state<Typed>({ name: '', where: '', devices: '', labels: '', ttl: '' })

  const mayLaunch = $derived(live.has('launch') || live.who === null)
  const sound = $derived(
    Number.isInteger(cores) && Number.isInteger(memory) && (cores ?? 0) >= 1 && (cores ?? 0) <= 1024 && (memory ?? 0) >= 1 && (memory ?? 0) <= 64000,
  )
  const nearest = $derived(near.for(cores ?? 1, (memory ?? 1) * 1e9))
  const target = $derived(place === '' ? nearest?.code : place)
  const places = $derived(live.regions.filter((region) => region.machines > 0).sort((a, b) => (a.code < b.code ? -1 : 1)))

  function ask(): void {
    flushSync(() => (open = true)) // its first field gets the focus
    dialog.showModal()
    void launcher.readLimits()
  }
  function onsubmit(event: SubmitEvent): void {
    event.preventDefault()
    if (target !== undefined && sound) {
      launcher.setSize(cores ?? 1, memory ?? 1)
      // The nearest region with capacity may lack a machine that meets the conditions.
      const anywhere = place === '' && (typed.where.trim() !== '' || typed.devices.trim() !== '')
      void launcher.launch(target, false, { ...filled(typed), ...(anywhere ? { region: `${target},any` } : {}) })
    }
  }
</script>

<div class="launch">
  <button class="button main" data-launch disabled={!mayLaunch} onclick={ask}>
    Launch a VM
  </button>
  {#if !mayLaunch}<p class="muted small" data-says>This token lacks the scope "launch".</p>{/if}
  <dialog bind:this={dialog} aria-labelledby="launch-title" onclose={() => (open = false)}>
    {#if open}
      <h2 id="launch-title">Launch a VM</h2>
      <p class="muted">Reserves cores and memory. To run a program as a container, use <code>flyrpc launch … -- PROGRAM</code></p>
      <form {onsubmit}>
        <label class="all">
          Region
          <select class="field" bind:value={place}>
            <option value="">{nearest === undefined ? 'No region has enough capacity' : `Nearest with capacity: ${nearest.city || nearest.code}`}</option>
            {#each places as region (region.index)}
              {const full = $derived(fullWord(region, cores ?? 1, (memory ?? 1) * 1e9))}
              <option value={region.code} disabled={full !== null}>
                {region.code} {region.city}: {full ?? `${plural(region.coresFree, 'core')}, ${bytes(region.memoryFree)} free`}
              </option>
            {/each}
          </select>
        </label>
        <label>Cores<input class="field numbers" type="number" min="1" max="1024" step="1" required bind:value={cores} /></label>
        <label>Memory (GB)<input class="field numbers" type="number" min="1" max="64000" step="1" required bind:value={memory} /></label>
        <details class="all fold">
          <summary>End, conditions, devices, name and labels</summary>
          <TermsFields bind:typed />
        </details>
        <div class="all" aria-live="polite">
          {#if !sound}
            <p class="bad">Enter whole numbers: 1 to 1,024 cores and 1 to 64,000 GB.</p>
          {:else if (launcher.state === 'loading' || launcher.state === 'failed') && !launcher.useless}
            <p class={{ bad: launcher.state === 'failed' }}>{launcher.message} <span class="muted">{launcher.hint}</span></p>
          {:else if launcher.limits !== null}
            <p class="muted small numbers">{plural(launcher.limits.left, 'launch', 'launches')} left this minute for your IP address.</p>
          {/if}
        </div>
        <div class="acts all">
          <button type="button" class="button" onclick={() => dialog.close()}>Cancel</button>
          <button class="button main" data-go disabled={!sound || target === undefined || launcher.state === 'loading'}>
            {launcher.state === 'loading' ? 'Launching…' : `Launch in ${target ?? '…'}`}
          </button>
        </div>
      </form>
    {/if}
  </dialog>
</div>

<style>
  .launch {
    display: grid;
    justify-items: end;
    gap: var(--s1);
  }
  h2 {
    margin-bottom: var(--s2);
  }
  form {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: var(--s4);
    margin-top: var(--s4);
  }
  .all {
    grid-column: 1 / -1;
  }
  label {
    display: grid;
    gap: 6px;
    min-width: 0;
    color: var(--soft);
    font-size: var(--t-small);
  }
  .field {
    width: 100%;
    color: var(--text);
    font-size: var(--t-text);
  }
  .bad {
    color: var(--bad);
  }
  .acts {
    display: flex;
    justify-content: flex-end;
    gap: var(--s2);
  }
  @media (max-width: 760px) {
    .launch {
      justify-items: start;
    }
  }
</style>
