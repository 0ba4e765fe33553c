<!--
  LaunchButton - the round button that launches a useless machine near the visitor, whose own page
  follows as soon as it answers; its timer, and what came of it.
-->
<script lang="ts">
  import { onMount } from 'svelte'
  import { launcher, USELESS } from '../lib/launcher.svelte'
  import { live } from '../lib/live.svelte'
  import { near } from '../lib/near.svelte'
  import { poll } from '../lib/poll'
  import Timer from './Timer.svelte'

  const NO_HOST = 'No machine in this cluster can run programs.'
  const target = $derived(near.for(USELESS.cores, USELESS.memory, true))
  const busy = $derived(launcher.state === 'loading')
  /** The last launch was this button's. */
  const mine = $derived(launcher.useless && (busy || launcher.left > 0))

  /** A node that is down may be a host, and the capacity of an unreachable machine is unknown. */
  function lackText(): string {
    const down = live.members.filter((member) => member.state === 'dead' || member.state === 'suspect').map((member) => member.name)
    if (live.link !== 'live') {
      return 'The cluster is unreachable.'
    }
    if (!live.members.some((member) => member.runs)) {
      return down.length === 0 ? NO_HOST : `No node that answers can run programs, and ${down.join(', ')} ${down.length === 1 ? 'does' : 'do'} not answer.`
    }
    return `No ${live.regions.some((region) => region.unreachable > 0) ? 'reachable ' : ''}region has enough capacity.`
  }

  const reason = $derived(
    !live.has('launch')
      ? 'This token lacks the scope "launch", so you cannot launch VMs.'
      : launcher.limits !== null && launcher.limits.perMinute > 0 && launcher.limits.left === 0
        ? 'You have reached the launch limit. Try again in a minute.'
        : target !== undefined
          ? ''
          : live.regions.length === 0
            ? 'No regions are known yet.'
            : lackText(),
  )

  // what this address has left grows again with time
  onMount(() => poll(() => launcher.readLimits().then(() => 10_000)))
</script>

<button
  class={{ lit: mine && launcher.state !== 'failed' }}
  onclick={() => target !== undefined && void launcher.launch(target.code, true)}
  disabled={reason !== '' || busy || launcher.left > 0}
  aria-describedby="useless-says"
  data-useless
>
  {busy && mine ? 'Starting…' : launcher.left > 0 ? `Available in ${launcher.left} s` : 'Start'}
</button>
<div id="useless-says" aria-live="polite" data-says>
  {#if mine}
    <Timer startedAt={launcher.startedAt} tookMs={launcher.tookMs} />
    <p class={{ bad: launcher.state === 'failed' }}>{launcher.message}</p>
    {#if launcher.hint !== ''}<p class="small">{launcher.hint}</p>{/if}
  {:else if reason !== ''}
    <p>{reason}</p>
    {#if reason === NO_HOST}<p>To make a node a host, set <code>"host": true</code> in <code>/etc/flylight/flynode.json</code>, and restart its service. Without the package, run <code>flynode run --host</code> as root.</p>{/if}
  {:else if target !== undefined}
    <p>The VM will run in {target.city || target.code}, the nearest region with capacity.</p>
  {/if}
</div>

<style>
  button {
    width: 168px;
    height: 168px;
    border: 0;
    border-radius: 50%;
    background: var(--press);
    color: var(--on-press);
    box-shadow:
      0 0 0 8px var(--page),
      0 0 0 9px var(--edge);
    font-size: var(--t-button);
    font-weight: 650;
    letter-spacing: var(--tight);
    line-height: 1.2;
    cursor: pointer;
    transition:
      transform var(--quick) var(--ease),
      background var(--quick);
  }
  button:hover:not(:disabled) {
    background: var(--press-hover);
  }
  button:active:not(:disabled) {
    transform: scale(0.96);
  }
  button:focus-visible {
    border-radius: 50%;
    outline-offset: 12px;
  }
  button:disabled {
    background: var(--raised);
    color: var(--soft);
    cursor: not-allowed;
  }
  button.lit:disabled {
    background: var(--light);
    box-shadow:
      0 0 0 8px var(--page),
      0 0 0 9px var(--light-line),
      0 0 70px 20px var(--glow);
    color: #241a00;
    cursor: progress;
  }
  div {
    min-height: 76px;
    max-width: 460px;
    margin-top: var(--s3);
    color: var(--soft);
    font-size: var(--t-lead);
  }
  code {
    white-space: nowrap;
  }
  .bad {
    color: var(--bad);
  }
</style>
