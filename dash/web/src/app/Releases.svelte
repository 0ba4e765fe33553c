<!-- Releases - all recent releases, including the failed ones, and the dialog that rolls back. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { dayClock, stamp } from '../lib/format'
  import { Resource } from '../lib/resource.svelte'
  import Question from '../parts/Question.svelte'
  import Summary from '../parts/Summary.svelte'
  import Differences from './Differences.svelte'
  import { subjectsOf, survivesRollback } from './differences'
  import type { Page } from './page.svelte'
  import ReleaseItem from './ReleaseItem.svelte'
  import { otherEvents, releaseRows, volumesChangedAfter, type ReleaseRow } from './releases'
  import { logAddress } from './times'
  import type { Difference, Release } from './types'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  const AROUND_MS = 120_000
  const releases = new Resource<Release[]>(() => (page.detail?.may_change ? `${page.path}/releases?partial=true` : ''))
  const all = $derived(releases.value ?? [])
  const current = $derived(page.detail?.release ?? 0)
  const rolling = $derived(page.detail?.rollout?.release ?? 0)
  const rows = $derived(page.detail === null ? [] : releaseRows(page.detail, all))
  const others = $derived(otherEvents(page.detail?.history ?? []))
  let question: Question
  let target = $state(0)
  let restoreEnv = $state(false)
  let skipSnapshot = $state(false)
  let differences = $state.raw<readonly Difference[]>([])
  const stays = (one: Difference): boolean => survivesRollback(one, restoreEnv)
  const kept = $derived(differences.filter(stays))

  $effect(() => {
    void [current, rolling]
    untrack(() => void releases.refresh())
  })

  /** A database's volume from before a major upgrade is in the trash, so the cluster would refuse that release. */
  const mayReturnTo = (row: ReleaseRow): boolean => row.state === 'replaced' && row.stored && !(page.database && volumesChangedAfter(rows, row))

  function ask(release: number): void {
    target = release
    differences = []
    restoreEnv = skipSnapshot = false
    question.open()
  }
  function rollBack(more: object): Promise<string> {
    const [from, to, stayed] = [current, target, kept.length > 0 ? ` These stay as they were: ${subjectsOf(kept)}.` : '']
    const ended = page.change(`Rolling back to release ${to}…`, 'POST', `${page.path}/rollback`, { release: to, restore_env: restoreEnv, ...(skipSnapshot ? { skip_snapshot: true } : {}), ...more })
    page.describe = (release) => (release === from ? `The rollback has changed nothing, and release ${from} is still live.` : `Release ${release} is the rollback to release ${to}.`) + stayed
    return ended
  }
</script>

<section class="sect" aria-labelledby="releases-title">
  <div class="bar">
    <h2 id="releases-title">Releases</h2>
    {#if all[0]?.repository}
      {const newest = $derived(all[0])}
      <span class="muted small source">from {newest.repository?.replace('https://', '')}{newest.branch === null ? '' : `, ${newest.branch}`}</span>
    {:else}
      <span class="muted small">the last three deploys are kept for rollback</span>
    {/if}
  </div>
  {#if releases.error !== ''}<p class="note warn">The releases that are kept for rollback could not be listed: {releases.error}</p>{/if}
  <ol class="items">
    {#each rows as row, i (row.key)}
      <ReleaseItem {page} {row} newest={i === 0} previous={rows.slice(i + 1).find((one) => one.stored)?.number ?? null} onrollback={mayReturnTo(row) ? () => ask(row.number ?? 0) : null} />
    {/each}
  </ol>
  {#if others.length > 0}
    <details class="fold" data-other-events>
      <summary>Other events, such as scaling and sharing</summary>
      <ol class="items">
        {#each others as event, i (i)}
          {const timeMs = $derived(Date.parse(event.time))}
          <li>
            <div class="what">
              <span>{event.text}</span>
              <Summary source={event} />
              {#if event.warning !== null}<span class="small">{event.warning}</span>{/if}
              <span class="muted small numbers" title={stamp(timeMs)}>{dayClock(timeMs)}{event.by === null ? '' : `, by ${event.by}`}</span>
            </div>
            <a class="small" href={logAddress(page.name, timeMs - AROUND_MS, timeMs + AROUND_MS)}>Log<span class="hidden-text"> around {dayClock(timeMs)}</span></a>
          </li>
        {/each}
      </ol>
    </details>
  {/if}
</section>

<Question bind:this={question} title="Roll back to release {target}?" verb="Roll back to {target}" cause={page.cause} submit={rollBack}>
  <Starts app={page.app} />
  <p>{kept.length > 0 && kept.length === differences.length ? `The app already has the files and settings of release ${target}` : `A new release gets the files and settings of release ${target}`}:</p>
  <Differences {page} from={current} to={target} omit={stays} onload={(changes) => (differences = changes)} />
  {#if kept.length > 0}<p class="note warn" role="status" data-stays>These differ from release {target}, but stay as they are now: {subjectsOf(kept)}.</p>{/if}
  <label class="check"><input type="checkbox" bind:checked={restoreEnv} /> Also restore variables and schedules that were set after the deploy</label>
  <label class="check"><input type="checkbox" bind:checked={skipSnapshot} /> Skip the snapshot that volumes get before another image starts</label>
  <p class="muted small">Secrets, sizes, replica counts and the data in volumes stay as they are.</p>
</Question>

<style>
  .source {
    overflow-wrap: anywhere;
  }
  details {
    margin-top: var(--s3);
  }
</style>
