<!-- Host - what the machine is that a node stands on: processor, load, memory, and what programs find there. -->
<script lang="ts">
  import type { Detail } from '../core/types'
  import { hostOf, type Host } from '../lib/api'
  import { age, bytes, plural } from '../lib/format'
  import { poll } from '../lib/poll'

  interface Props {
    /** Nothing is shown of one that no node brought. */
    machine: Detail
  }
  let { machine }: Props = $props()

  const EVERY_MS = 10_000
  let host = $state.raw<Host | null>(null)
  const index = $derived(machine.index)
  $effect(() => {
    const of = index
    return poll(async () => {
      try {
        host = await hostOf(of)
      } catch {
        // what was told last stays
      }
      return EVERY_MS
    })
  })

  const used = $derived(host === null ? 0 : host.memory - host.memoryFree)
</script>

{#if host !== null}
  <section class="sect" aria-labelledby="host-title" data-host>
    <div class="bar"><h2 id="host-title">Host</h2></div>
    <dl class="facts">
      <div>
        <dt>Processor</dt>
        <dd>{host.model || 'unknown'} <span class="muted">{host.arch}</span></dd>
      </div>
      <div>
        <dt>Load</dt>
        <dd class="numbers">{host.load.toFixed(2)} <span class="muted">on {plural(host.cores, 'core')}</span></dd>
      </div>
      <div>
        <dt>Memory</dt>
        <dd class="numbers">
          {bytes(used)} <span class="muted">of {bytes(host.memory)} used by all processes; VMs have reserved {bytes(machine.memory - machine.memoryFree)}</span>
          <span class="room" aria-hidden="true"><i style:--part={host.memory > 0 ? used / host.memory : 0}></i></span>
        </dd>
      </div>
      <div><dt>Uptime</dt><dd class="numbers">{age(host.uptimeS * 1000)}</dd></div>
      <div>
        <dt>Runtimes</dt>
        <dd>
          {#each host.runtimes as runtime (runtime.name)}
            <span class="runtime">{runtime.name} <span class="muted numbers">{runtime.version}</span></span>
          {:else}
            <span class="muted">none</span>
          {/each}
        </dd>
      </div>
    </dl>
  </section>
{/if}

<style>
  .room {
    display: block;
    height: 6px;
    margin-top: var(--s1);
    overflow: hidden;
    border-radius: 2px;
    background: var(--room);
  }
  .room i {
    display: block;
    height: 100%;
    background: var(--taken);
    transform: scaleX(var(--part));
    transform-origin: left;
  }
  .runtime {
    margin-right: var(--s4);
    white-space: nowrap;
  }
</style>
