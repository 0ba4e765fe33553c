<!-- Host - what the machine is that a node stands on: processor, uptime, and what programs find there. -->
<script lang="ts">
  import type { Detail } from '../core/types'
  import { age } from '../lib/format'
  import { watchHost } from '../lib/host.svelte'

  interface Props {
    /** Nothing is shown of one that no node brought. */
    machine: Detail
  }
  let { machine }: Props = $props()

  const watched = watchHost(() => machine.index)
  const host = $derived(watched.value)
</script>

{#if host}
  <section class="sect" aria-labelledby="host-title" data-host>
    <div class="bar"><h2 id="host-title">Host</h2></div>
    <dl class="facts">
      <div>
        <dt>Processor</dt>
        <dd>{host.model || 'unknown'} <span class="muted">{host.arch}</span></dd>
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
  .runtime {
    margin-right: var(--s4);
    white-space: nowrap;
  }
</style>
