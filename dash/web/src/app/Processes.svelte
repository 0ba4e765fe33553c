<!-- Processes - an app's processes, each with its replicas, and the dialog that scales one. -->
<script lang="ts">
  import { bytes, plural } from '../lib/format'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Page } from './page.svelte'
  import type { Process, Replica } from './types'

  let { page }: { page: Page } = $props()

  const SHOWN = 5
  const processes = $derived(page.detail?.processes ?? [])
  let expanded = $state(false)
  let question: Question
  let chosen = $state('')
  let single = $state(false)
  let copies = $state(1)
  let memory = $state<number | null>(null)
  let cores = $state<number | null>(null)

  /** Unhealthy ones first. */
  function replicasOf(process: Process): Replica[] {
    return (page.detail?.replicas ?? [])
      .filter((one) => (one.process ?? processes[0]?.name) === process.name)
      .sort((a, b) => Number(a.healthy) - Number(b.healthy))
  }
  function ask(process: Process): void {
    chosen = process.name
    copies = process.count
    single = process.runs_database && process.count <= 1
    memory = cores = null
    question.open()
  }
  function scale(more: object): Promise<string> {
    const size = { ...(memory === null ? {} : { memory_mb: memory }), ...(cores === null ? {} : { cores }) }
    return page.change(`Scaling ${chosen}…`, 'POST', `${page.path}/scale`, { process: chosen, copies, ...size, ...more })
  }
</script>

<section class="sect" aria-labelledby="processes-title">
  <div class="bar"><h2 id="processes-title">Processes</h2><span class="muted small">{plural(page.detail?.replicas.length ?? 0, 'replica')}</span></div>
  <ul class="items">
    {#each processes as process (process.name)}
      {const replicas = $derived(replicasOf(process))}
      {const config = $derived(page.config.value?.processes.find((one) => one.name === process.name))}
      {const runs = $derived(config?.image ?? config?.command ?? '')}
      {const short = $derived((process.healthy ?? 0) < (process.desired ?? 0))}
      <li data-process={process.name}>
        <div class="what">
          <strong>{process.name}</strong>
          <span class="muted small cut" title={runs}>{runs}</span>
          <span class={['small numbers', { muted: !short }]}>{process.healthy ?? 0} of {process.desired ?? 0} healthy, up to {bytes(process.memory_bytes)} each</span>
          {#if process.cause}<span class="small">{process.cause}</span>{/if}
        </div>
        <ul class="replicas">
          {#each expanded ? replicas : replicas.slice(0, SHOWN) as replica (replica.id)}
            <li data-vm={replica.id}>
              <span class="tag"><Shape tone={replica.healthy ? 'ok' : replica.state.startsWith('fail') ? 'bad' : replica.state === 'stopped' ? 'idle' : 'busy'} />{replica.healthy ? 'healthy' : replica.cause ? `${replica.state}: ${replica.cause}` : replica.state}</span>
              <a class="name" href="/vm/{replica.id}">{replica.machine} <span class="mono muted small">{replica.id}</span></a>
              {#if replica.release !== page.detail?.release}<span class="muted small numbers">release {replica.release}</span>{/if}
              {#if replica.restarts > 0}<span class="muted small numbers">{plural(replica.restarts, 'restart')}</span>{/if}
            </li>
          {:else}
            <li class="muted">No replicas</li>
          {/each}
          {#if !expanded && replicas.length > SHOWN}
            <li><button class="button slim" onclick={() => (expanded = true)}>Show all {replicas.length}</button></li>
          {/if}
        </ul>
        <div class="acts">
          <Act class="slim" denied={page.blocked('change')} onpress={() => ask(process)} aria-label="Scale {process.name}" data-scale>Scale…</Act>
        </div>
      </li>
    {/each}
  </ul>
</section>

<Question bind:this={question} cause={page.cause} title="Scale {chosen}" verb="Scale {chosen}" submit={scale}>
  <label>
    Replicas <input class="field" type="number" min="0" max={single ? 1 : 1000} required bind:value={copies} data-copies />
    {#if single}<span class="muted small">A database has at most one replica, because two servers would destroy its files.</span>{/if}
  </label>
  <label>Memory per replica (MB) <input class="field" type="number" min="16" placeholder="unchanged" bind:value={memory} /></label>
  <label>Cores per replica <input class="field" type="number" min="0.01" max="1024" step="0.01" placeholder="unchanged" bind:value={cores} /></label>
</Question>

<style>
  .replicas {
    display: grid;
    flex: 1.3 1 13rem;
    gap: var(--s1);
    min-width: 0;
  }
  .replicas li {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 0 var(--s3);
  }
  .replicas .tag {
    align-self: center;
    white-space: normal;
  }
  .mono {
    font-weight: 400;
  }
  @media (max-width: 760px) {
    .replicas {
      order: 1;
      flex-basis: 100%;
    }
  }
</style>
