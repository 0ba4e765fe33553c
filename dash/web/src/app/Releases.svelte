<!-- Releases - the stored releases with what each changed, rollback, and the app's recent events. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { age, dayClock, stamp } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { eventText } from '../lib/story'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import Summary from '../parts/Summary.svelte'
  import Differences from './Differences.svelte'
  import type { Page } from './page.svelte'
  import { logAddress } from './times'
  import type { Difference, Release } from './types'

  let { page }: { page: Page } = $props()

  const AROUND_MS = 120_000
  const releases = new Resource<Release[]>(() => `${page.path}/releases?partial=true`)
  const all = $derived(releases.value ?? [])
  const current = $derived(page.detail?.release ?? 0)
  const rolling = $derived(page.detail?.rollout?.release ?? 0)
  const history = $derived(page.detail?.history ?? [])
  let question: Question
  let target = $state(0)
  let restoreEnv = $state(false)

  $effect(() => {
    void [current, rolling]
    untrack(() => void releases.refresh())
  })

  function ask(release: number): void {
    target = release
    restoreEnv = false
    question.open()
  }
  /** What a rollback leaves as it is now. */
  function stays({ kind, name, change, process }: Difference): boolean {
    const persists = page.config.value?.processes.some((one) => one.name === process && one.env.some((v) => v.name === name && v.persistent))
    return (
      kind === 'secret' ||
      (kind === 'setting' && (name === 'memory' || name === 'cores')) ||
      (kind === 'volume' && change === 'removed') ||
      (kind === 'variable' && !restoreEnv && persists === true)
    )
  }
</script>

<section class="sect" aria-labelledby="releases-title">
  <div class="bar">
    <h2 id="releases-title">Releases</h2>
    {#if all[0]?.repository}
      {@const [newest] = all}
      <span class="muted small source">from {newest.repository?.replace('https://', '')}{newest.branch === null ? '' : `, ${newest.branch}`}</span>
    {:else}
      <span class="muted small">the last three deploys are kept for rollback</span>
    {/if}
  </div>
  {#if releases.error !== ''}<p class="note warn">The releases could not be listed: {releases.error}</p>{/if}
  <ul class="items">
    {#each all as one, i (one.release)}
      {@const before = all[i + 1]}
      {@const event = history.find((found) => found.release === one.release && found.by !== null)}
      <li data-release={one.release}>
        <strong class="number numbers"><span class="hidden-text">Release </span>{one.release}</strong>
        <div class="what">
          <span>{one.from}</span>
          <span class="muted small" title={one.deployed_at}>{age(live.now - Date.parse(one.deployed_at))} ago{event === undefined ? '' : `, by ${event.by}`}</span>
          {#if before !== undefined}
            {#if before.release !== one.release - 1}<span class="muted small">Compared with release {before.release}:</span>{/if}
            <Differences {page} from={before.release} to={one.release} />
          {/if}
        </div>
        <div class="acts">
          {#if one.release === rolling}<span class="tag"><Shape tone="busy" />deploying</span>
          {:else if one.release === current}<span class="tag"><Shape tone="ok" />current</span>
          {:else}
            <Act class="slim" denied={page.blocked('change')} onpress={() => ask(one.release)} aria-label="Roll back to release {one.release}" data-rollback>Roll back…</Act>
          {/if}
        </div>
      </li>
    {:else}
      {#if releases.error === ''}<li class="muted">Loading releases…</li>{/if}
    {/each}
  </ul>
</section>

<section class="sect" aria-labelledby="events-title">
  <div class="bar"><h2 id="events-title">Recent events</h2></div>
  <ol class="items">
    {#each history as event, i (i)}
      {@const timeMs = Date.parse(event.time)}
      <li>
        <div class="what">
          <span class="event">{#if event.type === 'app_failed'}<Shape tone="bad" />{/if}{eventText(event.text)}</span>
          <Summary source={event} />
          {#if event.warning !== null}<span class="small">{event.warning}</span>{/if}
          <span class="muted small numbers" title={stamp(timeMs)}>{dayClock(timeMs)}{event.by === null ? '' : `, by ${event.by}`}</span>
        </div>
        <a class="small" href={logAddress(page.name, timeMs - AROUND_MS, timeMs + AROUND_MS)}>Log<span class="hidden-text"> around {dayClock(timeMs)}</span></a>
      </li>
    {:else}
      <li class="muted">No events.</li>
    {/each}
  </ol>
</section>

<Question
  bind:this={question}
  title="Roll back to release {target}?"
  verb="Roll back to {target}"
  submit={(more) => page.change(`Rolling back to release ${target}…`, 'POST', `${page.path}/rollback`, { release: target, restore_env: restoreEnv, ...more })}
>
  <p>A new release gets the files and settings of release {target}:</p>
  <Differences {page} from={current} to={target} omit={stays} />
  <label class="check"><input type="checkbox" bind:checked={restoreEnv} /> Also restore variables and schedules that were set after the deploy</label>
  <p class="muted small">Secrets, sizes, replica counts and the data in volumes stay as they are.</p>
</Question>

<style>
  .number {
    min-width: 2ch;
  }
  .source {
    overflow-wrap: anywhere;
  }
  .event > :global(svg) {
    margin-right: 6px;
    vertical-align: -2px;
  }
</style>
