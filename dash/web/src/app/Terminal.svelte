<!-- Terminal - a shell in one replica of an app. -->
<script lang="ts">
  import { onDestroy, tick } from 'svelte'
  import { keep, kept } from '../lib/kept'
  import Act from '../parts/Act.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Screen } from '../terminal/screen'
  import type { Ending } from '../terminal/shell'
  import type { Page } from './page.svelte'
  import type { Replica } from './types'

  let { page }: { page: Page } = $props()

  /** A phone's keyboard lacks these. */
  const KEYS = { Esc: '\x1b', Tab: '\t', 'Ctrl-C': '\x03', 'Ctrl-D': '\x04', Up: '\x1b[A' }

  const processes = $derived(page.detail?.processes.map((one) => one.name) ?? [])
  const processOf = (replica: Replica): string => replica.process ?? processes[0] ?? ''
  const replicas = $derived(
    (page.detail?.replicas ?? [])
      .filter((one) => one.healthy || one.state === 'running')
      .sort((a, b) => processes.indexOf(processOf(a)) - processes.indexOf(processOf(b)) || Number(b.healthy) - Number(a.healthy)),
  )
  let wanted = $state.raw<Replica | undefined>()
  /** A deploy replaces the replica, but must not change the service that the user chose. */
  const chosen = $derived(wanted === undefined ? replicas[0] : (replicas.find((one) => one.id === wanted?.id) ?? replicas.find((one) => one.process === wanted?.process)))
  const denied = $derived(page.denied('exec') || (chosen === undefined ? 'No replica is running.' : ''))

  let phase = $state<'none' | 'opening' | 'open' | 'ended'>('none')
  let ending = $state.raw<Ending | null>(null)
  /** The replica that the screen shows. */
  let shown = $state('')
  let aloud = $state(kept('terminal-aloud') !== null)
  let parent: HTMLElement | undefined = $state()
  let screen: Screen | undefined
  /** Counts the closings, so that a terminal which is still loading does not open after one. */
  let closings = 0
  const active = $derived(phase === 'opening' || phase === 'open')

  function close(): void {
    closings++
    screen?.close()
    screen = undefined
    phase = 'none'
  }
  function end(how: Ending): void {
    ending = how
    phase = 'ended'
  }
  async function open(replica: Replica): Promise<void> {
    close()
    const mine = closings
    wanted = replica
    shown = `${processOf(replica)} (${replica.id})`
    phase = 'opening'
    const module = await import('../terminal/screen').catch(() => null)
    await tick()
    if (mine !== closings || !parent) {
      return
    }
    if (module === null) {
      end({ failed: true, text: 'The terminal could not be loaded: the dashboard may have been updated. Reload the page.' })
      return
    }
    screen = module.openScreen(parent, replica.id, `Terminal in ${shown}. Shift+Tab leaves it.`, () => (phase = 'open'), end)
    screen.readAloud(aloud)
  }
  function press(): void {
    if (active) {
      close()
    } else if (chosen !== undefined) {
      void open(chosen)
    }
  }
  function readAloud(): void {
    keep('terminal-aloud', aloud ? 'on' : null)
    screen?.readAloud(aloud)
  }

  onDestroy(close)
</script>

<section class="sect" aria-labelledby="terminal-title" data-terminal={phase}>
  <div class="bar">
    <h2 id="terminal-title">Terminal</h2>
    <label class="small muted end"><input type="checkbox" bind:checked={aloud} onchange={readAloud} /> Screen reader mode</label>
  </div>
  <div class="choice">
    <select class="field" aria-label="Replica" disabled={active} value={chosen?.id ?? ''} onchange={({ currentTarget }) => (wanted = replicas.find((one) => one.id === currentTarget.value))} data-replica>
      {#if chosen === undefined}<option value="">No replica is running</option>{/if}
      {#each replicas as one (one.id)}<option value={one.id}>{processOf(one)} on {one.machine} ({one.id})</option>{/each}
    </select>
    <Act class={active ? '' : 'main'} denied={active ? '' : denied} onpress={press} data-toggle>{active ? 'Close the terminal' : 'Open a terminal'}</Act>
  </div>
  <p class="state small" role="status" data-terminal-state>
    {#if phase === 'opening'}<Shape tone="busy" /><span>Opening a shell in {shown}…</span>
    {:else if phase === 'open'}<Shape tone="ok" /><span>Connected to {shown}. <strong>Shift+Tab</strong> leaves the terminal.</span>
    {:else if phase === 'ended' && ending !== null}<Shape tone={ending.failed ? 'warn' : 'idle'} /><span>{ending.text}</span>{/if}
  </p>
  {#if phase !== 'none'}
    <div class="window"><div class="screen" role="application" aria-label="Terminal" bind:this={parent}></div></div>
  {/if}
  {#if phase === 'open'}
    <div class="keys">
      {#each Object.entries(KEYS) as [name, keys] (name)}<button type="button" class="button slim" onclick={() => screen?.type(keys)} data-repeats>{name}</button>{/each}
    </div>
  {/if}
  <p class="muted small about">
    The shell has the app's variables and secrets. It ends when you leave this tab or sign out. Files outside a volume are lost when the replica is replaced.
  </p>
</section>

<style>
  .choice,
  .keys {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
  }
  select {
    flex: 0 1 24rem;
  }
  .state {
    display: flex;
    gap: var(--s2);
    margin: var(--s3) 0;
    overflow-wrap: anywhere;
  }
  .state > :global(svg) {
    flex: none;
    margin-top: 2px;
  }
  .window {
    padding: var(--s2);
    border: 1px solid var(--edge);
    border-radius: var(--r-control);
    background: var(--card);
  }
  .window:focus-within {
    outline: 2px solid var(--link);
    outline-offset: 1px;
  }
  .screen {
    isolation: isolate;
    height: clamp(14rem, 55vh, 50rem);
    overflow: hidden;
  }
  .screen :global(.xterm .xterm-viewport) {
    overflow: hidden;
    background: none;
  }
  .keys {
    display: none;
    margin-top: var(--s2);
  }
  .about {
    max-width: 46rem;
    margin-top: var(--s3);
  }
  @media (max-width: 760px), (pointer: coarse) {
    .keys {
      display: flex;
    }
  }
  @media (max-width: 760px) {
    .screen {
      height: clamp(12rem, 40vh, 30rem);
    }
  }
</style>
