<!-- Usage - the cores and the memory that a VM takes, as two charts; it asks only while somebody can see them. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import type { Vm } from '../core/types'
  import { ApiError, STATS_MAX, vmStats, type Sample, type Stats } from '../lib/api'
  import { age, bytes, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'
  import { cpuText } from '../lib/status'
  import Chart, { MINUTES } from './Chart.svelte'

  interface Props {
    vm: Vm
  }
  let { vm }: Props = $props()

  const EVERY_MS = 2000
  const AGAIN_MS = 10_000
  const SHOWN_MS = MINUTES * 60_000

  let samples = $state.raw<readonly Sample[]>([])
  let stats = $state.raw<Stats | null>(null)
  let error = $state.raw<ApiError | null>(null)

  const now = $derived(samples.at(-1))
  // A shared CPU has no limit, so the chart grows with the use.
  const scale = $derived(
    vm.reservedCores === 0 ? Math.ceil(Math.max(1, ...samples.map((one) => one.cores))) : (vm.reservedCores ?? vm.cores),
  )
  function ofCores(used: number): string {
    return vm.reservedCores === 0 ? `${used.toFixed(2)} cores` : `${used.toFixed(2)} of ${cpuText(vm)}`
  }
  function ofMemory(used: number): string {
    return `${bytes(used)} of ${bytes(vm.memory)}`
  }

  let heardAt = -Infinity
  async function ask(): Promise<number> {
    const askedAt = performance.now()
    try {
      // one a second, and some that may have come twice
      stats = await vmStats(vm.id, Math.min(STATS_MAX, Math.ceil((askedAt - heardAt) / 1000) + 2))
      const last = samples.at(-1)?.timeMs ?? 0
      const since = (stats.samples.at(-1)?.timeMs ?? last) - SHOWN_MS
      samples = [...samples, ...stats.samples.filter((one) => one.timeMs > last)].filter((one) => one.timeMs >= since)
      heardAt = askedAt
      error = null
      return EVERY_MS
    } catch (thrown) {
      error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', false, 0)
      return AGAIN_MS
    }
  }
  onMount(() => poll(ask))
</script>

{#if now !== undefined}
  <div class="charts">
    <Chart
      title="CPU"
      now={ofCores(now.cores)}
      most={ofCores(Math.max(...samples.map((one) => one.cores)))}
      limit={vm.reservedCores === 0 ? `${plural(scale, 'core')}, shared` : cpuText(vm)}
      points={samples.map(({ timeMs, cores }) => ({ timeMs, part: cores / scale }))}
    />
    <Chart
      title="Memory"
      now={ofMemory(now.memory)}
      most={ofMemory(Math.max(...samples.map((one) => one.memory)))}
      limit={bytes(vm.memory)}
      points={samples.map(({ timeMs, memory }) => ({ timeMs, part: memory / vm.memory }))}
    />
  </div>
{/if}
{#if error !== null}
  <p class="muted">Resource usage is unavailable: {error.message}. {error.hint}</p>
{:else if now === undefined}
  <p class="muted" role="status">Measuring resource usage…</p>
{:else if stats !== null}
  <p class="muted small numbers" data-usage>
    {plural(stats.processes, 'process', 'processes')}{stats.disk > 0 ? `, ${bytes(stats.disk)} in /data` : ''}{stats.startedMs > 0
      ? `, running for ${age(live.now - stats.startedMs)}`
      : ''}
  </p>
{/if}

<style>
  .charts {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--s5) var(--s6);
  }
  .charts + p {
    margin-top: var(--s4);
  }
  @media (max-width: 760px) {
    .charts {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
