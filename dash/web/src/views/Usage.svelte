<!-- Usage - the hours of reservations in a period, by user, machine or label, and the utilization of machines, with bars for the chosen measure. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { absentOf } from '../lib/absent'
  import { reasonOf } from '../lib/api'
  import { downloadCsv } from '../lib/download'
  import { count, dayClock, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { route } from '../lib/route.svelte'
  import { figureOf, GROUPS, measuresOf, periodOptions, periodQuery, PERIODS, type Usage, type UsageRow } from '../lib/usage'
  import Absent from '../parts/Absent.svelte'

  const EVERY_MS = 60_000
  const FIRST_ROWS = 100

  const choice = (name: string, among: object, usual: string): string => (Object.hasOwn(among, route.get(name)) ? route.get(name) : usual)
  const period = $derived(choice('period', PERIODS, '30d'))
  const by = $derived(choice('by', GROUPS, 'user'))
  const mayRead = $derived(live.who === null || live.has('watch'))
  const path = $derived(`/v1/usage?${new URLSearchParams({ by, ...periodQuery(period, new Date()) }).toString()}`)
  // a new resource for each question, so that no answer stands under another one's heading
  const answer = $derived.by(() => {
    const asked = mayRead ? path : ''
    return new Resource<Usage>(() => asked)
  })
  $effect(() => {
    const current = answer
    return untrack(() => current.watch(EVERY_MS))
  })

  const usage = $derived(answer.value)
  const measures = $derived(usage === null ? [] : measuresOf(usage.total))
  const measure = $derived(
    measures.find((one) => one.key === route.get('measure')) ?? measures.find((one) => usage !== null && one.of(usage.total) > 0) ?? measures[0],
  )
  const rows = $derived(usage === null || measure === undefined ? [] : [...usage.rows, ...usage.unused].sort((a, b) => measure.of(b) - measure.of(a)))
  const share = (row: UsageRow): number => (measure === undefined ? 0 : measure.of(row) / (measure.isFraction ? 1 : measure.of(rows[0] ?? row) || 1))
  const when = (time: string): string => dayClock(Date.parse(time))
  let showsAll = $state(false)
  let failure = $state('')

  async function download(): Promise<void> {
    failure = await downloadCsv(`${path}&format=csv`, `usage-by-${by}.csv`).then(() => '', reasonOf)
  }
</script>

<div class="head">
  <h1>Usage</h1>
  <div class="tools">
    <label>
      <span class="hidden-text">Period</span>
      <select class="field" value={period} onchange={(event) => route.set('period', event.currentTarget.value)}>
        {#each Object.entries(PERIODS) as [key, title] (key)}<option value={key}>{title}</option>{/each}
      </select>
    </label>
    <label>
      <span class="hidden-text">Sum by</span>
      <select class="field" value={by} onchange={(event) => route.set('by', event.currentTarget.value)}>
        {#each Object.entries(GROUPS) as [key, title] (key)}<option value={key}>By {title.toLowerCase()}</option>{/each}
      </select>
    </label>
    {#if rows.length > 0}<button class="button" onclick={() => void download()}>Download CSV</button>{/if}
  </div>
</div>

{#if !mayRead}
  <p class="muted">This token lacks the scope "watch", which usage needs.</p>
{:else if answer.error !== ''}
  <p class="note bad" role="alert">
    {answer.error}
    <button class="button slim" onclick={() => void answer.refresh()}>Retry</button>
  </p>
{:else if usage === null}
  <p class="muted" role="status">Loading…</p>
{/if}
{#if failure !== ''}<p class="note bad" role="alert">{failure}</p>{/if}

{#if usage !== null && measure !== undefined}
  <p class="muted" data-period>
    {plural(usage.total.reservations, 'reservation')} from {when(usage.since)} to {when(usage.until)}{usage.total.running > 0 ? `, ${count(usage.total.running)} still running` : ''}.
  </p>
  {#if usage.uncovered_until !== null}
    <p class="note warn" data-uncovered>The history does not cover the time before {when(usage.uncovered_until)}. Reservations that ended then may be missing.</p>
  {/if}
  <Absent nodes={absentOf(usage)} what="reservations" />

  {#if rows.length > 0}
    <div class="totals" role="group" aria-label="Measure of the bars">
      {#each measures as one (one.key)}
        <button aria-pressed={one === measure} data-measure={one.key} onclick={() => route.set('measure', one.key)}>
          <span class="muted small">{one.title}</span>
          <strong class="numbers">{figureOf(one, usage.total)}</strong>
        </button>
      {/each}
    </div>
    <table class="rows">
      <thead>
        <tr>
          <th scope="col">{GROUPS[by]}</th>
          <th scope="col" colspan="2" aria-sort="descending">{measure.title}</th>
          {#each measures.filter((one) => one !== measure) as one (one.key)}<th scope="col" class="right more">{one.title}</th>{/each}
          <th scope="col" class="right more">Reservations</th>
        </tr>
      </thead>
      <tbody>
        {#each showsAll ? rows : rows.slice(0, FIRST_ROWS) as row (row.name)}
          <tr data-usage={row.name}>
            <td class="name">
              {#if row.name === null}<span class="muted">No label</span>
              {:else if by === 'machine'}<a href="/machine/{row.name}">{row.name}</a>
              {:else}{row.name}{/if}
            </td>
            <td class="drawn">{#if share(row) > 0}<i style:width="{100 * share(row)}%"></i>{/if}</td>
            <td class="right numbers value">{figureOf(measure, row)}</td>
            {#each measures.filter((one) => one !== measure) as one (one.key)}<td class="right numbers muted more">{figureOf(one, row)}</td>{/each}
            <td class="right numbers muted more">{count(row.reservations)}</td>
          </tr>
        {/each}
      </tbody>
    </table>
    {#if !showsAll && rows.length > FIRST_ROWS}
      <p class="after"><button class="button" onclick={() => (showsAll = true)}>Show all {count(rows.length)}</button></p>
    {/if}
    <p class="muted small after">
      Machine hours are those of whole machines, which also count with all their cores and devices.
      {#if usage.total.utilization !== null}Utilization is the reserved part of the time in which the cluster had a machine.{/if}
      {#if by.endsWith('label')}A reservation counts for each label, so the rows may add up to more than the total.{/if}
      {#if usage.omitted_rows > 0}The {count(usage.omitted_rows)} smallest rows are left out.{/if}
    </p>
  {/if}
{/if}

<p class="same">On the command line: <code>flyrpc usage --by {by} {periodOptions(period, new Date())}</code></p>

<style>
  .note {
    margin-top: var(--s3);
  }
  .totals {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(9rem, 1fr));
    gap: var(--s3);
    margin: var(--s4) 0 var(--s5);
  }
  .totals button {
    display: grid;
    gap: var(--s1);
    padding: var(--s3) var(--s4);
    border: 1px solid var(--line);
    border-radius: var(--r-card);
    background: var(--card);
    color: var(--text);
    font: inherit;
    text-align: left;
    cursor: pointer;
  }
  .totals button[aria-pressed='true'] {
    border-color: var(--link);
    box-shadow: 0 0 0 1px var(--link);
  }
  .totals strong {
    font-size: var(--t-title);
    font-weight: 600;
  }
  .name {
    min-width: 6rem;
    overflow-wrap: anywhere;
  }
  .drawn {
    width: 40%;
  }
  .drawn i {
    display: block;
    min-width: 2px;
    height: 12px;
    border-radius: 3px;
    background: var(--series-1);
  }
  th.more {
    white-space: normal;
  }
  .value {
    width: 4rem;
  }
  .after {
    margin-top: var(--s4);
  }
  @media (max-width: 1000px) {
    .more {
      display: none;
    }
  }
  @media (max-width: 760px) {
    .tools label {
      flex: 1 1 40%;
    }
    .tools select {
      width: 100%;
    }
  }
</style>
