<!-- Rollout - the change in progress, whoever started it, or why the last one failed. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { progressOf } from '../lib/progress'
  import { summaryOf } from '../lib/summary'
  import Act from '../parts/Act.svelte'
  import Shape from '../parts/Shape.svelte'
  import Steps from '../parts/Steps.svelte'
  import Summary from '../parts/Summary.svelte'
  import FailureLog from './FailureLog.svelte'
  import type { Page } from './page.svelte'
  import { lastFailure } from './releases'

  let { page, pane }: { page: Page; pane: string } = $props()

  const PHASES = [
    { name: 'prepare', title: 'Sending the release to its hosts' },
    { name: 'command', title: 'Running the release command' },
    { name: 'start', title: 'Starting the new replicas' },
  ]
  const rollout = $derived(page.detail?.rollout ?? null)
  const phase = $derived(PHASES.findIndex((one) => one.name === rollout?.phase))
  const fresh = $derived(page.detail?.replicas.filter((one) => one.release === rollout?.release) ?? [])
  const healthy = $derived(fresh.filter((one) => one.healthy).length)
  const notices = $derived(page.progress?.notices ?? [])
  /** That of this page's change. The overview also shows anybody's newest release, unless it was cancelled. */
  const failure = $derived.by(() => {
    if (page.failed !== '') {
      return page.failedEvent
    }
    const last = pane === 'overview' ? lastFailure(page.detail?.history ?? []) : null
    return last?.failure === 'cancelled' || last?.time === dismissed ? null : last
  })
  const isListed = $derived(pane === 'releases' && failure !== null && failure.release !== null)
  let dismissed = $state('')
  const warnings = $derived(progressOf(notices).warnings)
  const outcome = $derived(page.describe?.(Number(page.progress?.result['release'])) ?? '')
  const changed = $derived(!page.quiet && page.progress?.ended === true && page.progress.code === 0 && (outcome !== '' || summaryOf(page.progress.result, true).lines.length + warnings.length > 0))
  let refused = $state('')

  // The outcome of a change does not follow the user to another tab.
  $effect(() => {
    void pane
    untrack(() => {
      if (page.doing === '') {
        page.failed = ''
        page.progress = null
      }
    })
  })

  function dismiss(): void {
    dismissed = failure?.time ?? dismissed
    page.failed = ''
  }

  async function cancel(): Promise<void> {
    refused = await page.send('POST', `${page.path}/cancel`)
  }
</script>

<div class={['area', { stuck: rollout !== null || page.doing !== '' }]} aria-live="polite">
  {#if rollout !== null || page.doing !== ''}
    <div class="panel" data-doing>
      <Shape tone="busy" size={18} />
      <div>
        <strong>{rollout === null ? page.doing : `Deploying release ${rollout.release}${rollout.by === null ? '' : `, by ${rollout.by}`}`}</strong>
        {#if rollout === null}<Steps {notices} state="running" />{:else}
          <progress aria-label="Progress" max={PHASES.length + 1} value={phase + 1 + (fresh.length > 0 ? healthy / fresh.length : 0)}></progress>
          <p class="muted small">
            {PHASES[phase]?.title ?? rollout.phase}{fresh.length > 0 ? `: ${healthy} of ${fresh.length} healthy` : ''}. {page.app?.cause}
            {refused}
          </p>
        {/if}
      </div>
      {#if rollout !== null}<Act class="slim" denied={page.denied('run')} onpress={cancel}>Cancel rollout</Act>{/if}
    </div>
  {:else if (page.failed !== '' || failure !== null) && !isListed}
    <div class="panel" data-failed>
      <Shape tone="bad" size={18} />
      <div>
        <strong>{page.failed || failure?.text}</strong>
        {#if failure?.warning}<p class="small">{failure.warning}</p>{/if}
        {#if failure !== null && failure.replica !== null}
          <FailureLog {page} event={failure} />
        {:else if page.failed !== '' && notices.length > 1}
          <Steps {notices} state="failed" error={page.failed} />
        {/if}
      </div>
      <button class="button slim" onclick={dismiss}>Dismiss</button>
    </div>
  {:else if changed}
    <div class="panel" data-changed>
      <Shape tone={warnings.length > 0 ? 'warn' : 'ok'} size={18} />
      <div><strong>What changed</strong>{#if outcome !== ''}<p class="small">{outcome}</p>{/if}<Summary source={page.progress?.result} /><Steps {notices} state="done" /></div>
      <button class="button slim" onclick={() => (page.progress = null)}>Dismiss</button>
    </div>
  {/if}
</div>

<style>
  .stuck {
    position: sticky;
    top: var(--s2);
    z-index: 10;
  }
  .panel {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr) auto;
    align-items: start;
    gap: var(--s2) var(--s3);
    margin-top: var(--s4);
    padding: var(--s3) var(--s4);
    overflow-wrap: anywhere;
  }
  strong {
    font-weight: 600;
  }
  .panel > div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s1);
  }
  @media (max-width: 760px) {
    .panel {
      grid-template-columns: auto minmax(0, 1fr);
    }
    .panel > :global(.button) {
      grid-column: 2;
      justify-self: start;
    }
  }
</style>
