<!-- Metrics - the history of an app's metrics, as charts that share one cursor. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { bytes, plural } from '../lib/format'
  import { measured, peak, short, trafficOf, type Metrics, type Values } from '../lib/metrics'
  import { Resource } from '../lib/resource.svelte'
  import { route } from '../lib/route.svelte'
  import type { Page } from './page.svelte'
  import TimeChart from './TimeChart.svelte'

  interface Props {
    page: Page
    onselect: (sinceMs: number, untilMs: number) => void
  }
  let { page, onselect }: Props = $props()

  const HOUR_MS = 3_600_000
  const RANGES = [
    { id: '15m', title: '15 min', ms: HOUR_MS / 4, points: 90 },
    { id: '1h', title: '1 h', ms: HOUR_MS, points: 120 },
    { id: '6h', title: '6 h', ms: 6 * HOUR_MS, points: 180 },
    { id: '24h', title: '24 h', ms: 24 * HOUR_MS, points: 288 },
    { id: '7d', title: '7 d', ms: 168 * HOUR_MS, points: 336 },
  ] as const
  /** By default a day, or the whole life of a younger app. */
  const usual = untrack(() => {
    const ageMs = page.detail?.history.some((event) => event.release === 1) ? Date.now() - Date.parse(page.detail.history.at(-1)?.time ?? '') : Infinity
    return RANGES.slice(0, 3).find((one) => ageMs < one.ms) ?? RANGES[3]
  })
  const range = $derived(RANGES.find((one) => one.id === route.get('range')) ?? usual)
  const metrics = new Resource<Metrics>(() => `${page.path}/metrics?range=${range.id}&points=${range.points}`)
  const app = $derived(metrics.value?.apps.map(measured)[0])
  /** The limit of a process that shares memory may be the whole host, which would flatten the chart. */
  const memoryLimit = $derived(
    page.detail?.processes.every((one) => (one.reserved_memory_bytes ?? one.memory_bytes) === one.memory_bytes)
      ? page.detail.processes.reduce((total, one) => total + one.count * one.memory_bytes, 0)
      : 0,
  )
  let cursor = $state(-1)

  $effect(() => {
    const everyMs = range.ms > HOUR_MS ? 30_000 : 5000
    return untrack(() => metrics.watch(everyMs))
  })

  const perSecond = (value: number): string => `${short(value)}/s`
  const millis = (value: number): string => (value >= 1000 ? `${short(value / 1000)} s` : `${short(value)} ms`)
  const percent = (cores: number): string => `${short(100 * cores)}%`
  const whole = (value: number): string => bytes(Math.round(value))
  function highest(values: Values, format: (value: number) => string): string {
    const value = values[peak(values)] ?? null
    return value === null ? 'not measured' : `peak ${format(value)}`
  }
</script>

<section class="sect" aria-labelledby="metrics-title">
  <div class="bar">
    <h2 id="metrics-title">Metrics</h2>
    <span class="muted small">select a time to see its log</span>
    <span class="ranges end" role="group" aria-label="Period">
      {#each RANGES as one (one.id)}
        <button class="button slim" aria-pressed={one === range} onclick={() => route.set('range', one.id)} data-range={one.id}>{one.title}</button>
      {/each}
    </span>
  </div>
  {#if metrics.error !== ''}<p class="note warn">The metrics could not be read: {metrics.error}</p>{/if}
  {#if metrics.value !== null && app !== undefined}
    {const { from_ms: fromMs, step_s: stepS, unreachable } = $derived(metrics.value)}
    {const common = $derived({ fromMs, stepMs: stepS * 1000, marks: app.marks ?? [], onselect })}
    {const traffic = $derived(trafficOf(app))}
    {#if unreachable.length > 0}<p class="note warn">The charts lack the data of {unreachable.join(', ')}, which did not answer.</p>{/if}
    {const blind = $derived(app.totals.requests === 0 && (app.totals.connections > 0 || page.detail?.private === true))}
    {#if page.detail?.private}
      <p class="note" data-unmeasured>The app is private. The cluster does not measure the traffic between apps.</p>
    {:else if app.totals.connections > 0}
      <p class="note" data-unmeasured>
        {plural(app.totals.connections, 'connection')} reached the app's ports, where the cluster cannot see requests. Errors and latency cover only the app's names and domains.
      </p>
    {/if}
    <div class="charts">
      {#if !blind || app.totals.connections > 0}
        <TimeChart {...common} bind:cursor title={traffic?.unit === 'connection' ? 'Connections' : 'Requests'} values={traffic?.values ?? app.requests} format={perSecond} least={1} summary={traffic === null ? 'not measured' : plural(traffic.amount, traffic.unit)} />
        <TimeChart {...common} bind:cursor title="Errors" values={app.errors} bad={app.totals.errors > 0} format={perSecond} least={1} summary={peak(app.errors) < 0 ? 'not measured' : `${plural(app.totals.errors, 'response')} with 5xx`} />
        <TimeChart {...common} bind:cursor title="Latency" values={app.latency} second={{ name: 'slowest', values: app.latency_max }} format={millis} least={100} summary={peak(app.latency) >= 0 ? `mean, ${highest(app.latency, millis)}` : blind || traffic === null ? 'not measured' : 'no requests'} />
      {/if}
      <TimeChart {...common} bind:cursor title="CPU" values={app.cpu} format={percent} least={1} summary={highest(app.cpu, (cores) => `${percent(cores)} of a core`)} />
      <TimeChart {...common} bind:cursor title="Memory" values={app.memory} format={whole} least={1e8} limit={memoryLimit} summary={highest(app.memory, whole)} />
      <TimeChart {...common} bind:cursor title="Disk" values={app.disk} format={whole} least={1e8} summary={highest(app.disk, whole)} />
    </div>
    <p class="legend muted small">
      <span><i class="deploy"></i>deploy</span><span><i class="failed"></i>failed deploy</span><span><i class="restart"></i>restart</span>
      <span><i class="slowest"></i>slowest request</span>
    </p>
  {:else if metrics.error === ''}
    <p class="muted waiting">Loading the metrics…</p>
  {/if}
</section>

<style>
  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(17rem, 100%), 1fr));
    gap: var(--s5);
    margin-top: var(--s2);
  }
  .waiting {
    min-height: 22rem;
  }
  .ranges {
    display: flex;
    gap: 2px;
  }
  .ranges .button {
    border-color: transparent;
    color: var(--soft);
  }
  .ranges [aria-pressed='true'] {
    border-color: var(--edge);
    background: var(--raised);
    color: var(--text);
  }
  .legend,
  .legend span {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s1) var(--s4);
  }
  .legend {
    margin-top: var(--s3);
  }
  .legend span {
    gap: 6px;
  }
  i {
    height: 14px;
  }
  .deploy {
    border-left: 1.5px dotted var(--edge);
  }
  .failed {
    border-left: 1.5px dashed var(--bad);
  }
  .restart {
    height: 9px;
    border-left: 3px solid var(--warn);
  }
  .slowest {
    width: 16px;
    height: 0;
    border-top: 1.5px dashed var(--series-2);
  }
</style>
