<!-- Source - where the live release came from. It deploys that source again, with any edits, after showing the plan. -->
<script lang="ts">
  import { tick, untrack } from 'svelte'
  import { reasonOf, type Json } from '../lib/api'
  import { causeOf, changeApp, failureOf } from '../lib/change'
  import { Resource } from '../lib/resource.svelte'
  import { route } from '../lib/route.svelte'
  import { summaryOf } from '../lib/summary'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Summary from '../parts/Summary.svelte'
  import { editorOf } from './editor.svelte'
  import { expectedOf, imagesOf, type Expected } from './expected'
  import type { Page } from './page.svelte'
  import { originText, redeployOf, type Source } from './source'
  import SourceFiles from './SourceFiles.svelte'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  /** The plan or the error, and the request that it is about. */
  interface Review {
    readonly request: string
    readonly plan: Json | null
    readonly expected?: Expected
    readonly error: string
    readonly cause?: string
  }

  const editor = untrack(() => editorOf(page.name))
  const latest = new Resource<Source>(() => (page.denied('run') === '' ? `${page.path}/source` : ''))
  let pulls = $state(false)
  let downtime = $state(false)
  /** Cancels the plan that is being made. */
  let planning = $state.raw<AbortController | null>(null)
  let review = $state.raw<Review | null>(null)
  let FileDiff = $state.raw<typeof import('../editor/FileDiff.svelte').default>()
  let panel: HTMLElement | undefined = $state()
  let heading: HTMLElement | undefined
  let discarding: Question

  const texts = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : [])
  const source = $derived(latest.value === null ? null : editor.base)
  const liveRelease = $derived(page.denied('run') === '' ? page.detail?.release : undefined)
  const outdated = $derived(source !== null && source.version !== latest.value?.version)
  const request = $derived(source === null ? {} : redeployOf(page.name, source, editor.edits, pulls))
  const shown = $derived(review?.request === JSON.stringify(request) && !outdated ? review : null)
  const obstacles = $derived([...texts(shown?.plan?.['unsupported']), ...texts(shown?.plan?.['missing'])])
  const blocked = $derived(page.blocked('deploy') || (outdated ? 'Your edits are based on an earlier source.' : planning ? 'The plan is being made.' : ''))

  $effect(() => {
    void liveRelease
    untrack(() => void load())
  })
  // The page's Redeploy button leads here.
  $effect(() => {
    if (route.get('review') !== '' && source !== null) {
      untrack(() => {
        route.set('review', '')
        if (source.kind === 'other' || blocked !== '') {
          heading?.focus()
        } else {
          void plan()
        }
      })
    }
  })

  async function load(): Promise<void> {
    await latest.refresh()
    if (latest.value !== null) {
      editor.follow(latest.value)
    }
  }
  /** A plan reads no registry, so a second request says what the tags name now. */
  async function reviewOf(asked: string, updatesImages: boolean, signal: AbortSignal): Promise<Review> {
    const { path } = page
    const end = await changeApp('POST', '/v1/apps/plan', JSON.parse(asked) as Json, () => undefined, { signal })
    if (end.code !== 0) {
      return { request: asked, plan: null, error: failureOf(end), cause: causeOf(end) }
    }
    const tags = updatesImages && imagesOf(end.result).length > 0 ? await changeApp('POST', `${path}/outdated`, undefined, () => undefined, { signal }) : null
    return { request: asked, plan: end.result, expected: expectedOf(end.result, tags?.result ?? null), error: '' }
  }
  async function plan(): Promise<void> {
    const asked = JSON.stringify(request)
    const { signal } = (planning = new AbortController())
    review = null
    const comparer = editor.edits.size > 0 ? import('../editor/FileDiff.svelte').catch(() => null) : null
    const made = await reviewOf(asked, pulls || source?.compose === false, signal).catch((thrown: unknown) => ({ request: asked, plan: null, error: reasonOf(thrown) }))
    FileDiff = (await comparer)?.default // the button must not appear before the diff
    review = signal.aborted ? null : made
    planning = null
    await tick()
    panel?.focus({ preventScroll: true })
    panel?.scrollIntoView({ block: 'nearest' })
  }
  /** Sends the very request that the plan was made for. */
  async function deploy(reviewed: Review): Promise<void> {
    review = null
    heading?.focus() // the button is about to disappear
    window.scrollTo(0, 0) // to the progress
    const error = await page.change(`Redeploying ${page.name}…`, 'POST', '/v1/apps', { ...(JSON.parse(reviewed.request) as Json), ...reviewed.expected?.fields, ...(downtime ? { allow_downtime: true } : {}) })
    if (error !== '') {
      review = page.cause === 'SOURCE_MOVED' ? { ...reviewed, plan: null, error: `${error}. Review the redeploy again.` } : { ...reviewed, error, cause: page.cause }
      await tick()
      panel?.focus()
    }
  }
  function discard(): Promise<string> {
    editor.reset(latest.value)
    return Promise.resolve('')
  }
</script>

{#snippet notes(all: readonly string[], look: string)}
  {#if all.length > 0}<ul class="small {look}">{#each all as note, i (i)}<li>{note}</li>{/each}</ul>{/if}
{/snippet}

<section class="sect" aria-labelledby="source-title" data-source={source?.kind}>
  <div class="bar">
    <h2 id="source-title" tabindex="-1" bind:this={heading}>Source</h2>
    {#if !page.database}<Act class="slim end" denied={page.denied('deploy')} onpress={() => route.go(`/deploy?app=${page.name}`)} data-other-source>Deploy another source…</Act>{/if}
  </div>
  {#if source === null}
    <p class="muted">{page.denied('run') || latest.error || 'Loading…'}</p>
  {:else}
    <div class="stack">
      {#if latest.error !== ''}<p class="note warn">The source could not be updated: {latest.error}</p>{/if}
      <p data-origin>Release {source.release} was deployed from {originText(source)}.</p>
      {#if source.kind === 'other'}
        <p class="muted">
          {source.cause === null ? 'The cluster keeps the release, but not its source.' : `The cluster does not keep the project's files, because ${source.cause}.`}
          To deploy a change, upload the directory, or deploy it the same way again. The app keeps its settings, secrets and volumes.
        </p>
        <p><Act class="main" denied={page.denied('deploy')} onpress={() => route.go(`/deploy?app=${page.name}&again=${source.version}`)} data-upload-again>Upload the directory…</Act></p>
      {:else}
        {@render notes(
          [
            ...(source.kind === 'git' ? [`The review shows the latest commit, and the redeploy takes no other.${source.compose ? ' Edit the Compose file in the repository.' : ''}`] : []),
            ...(source.kind === 'image' ? ['The review shows the image that the tag names now, and the redeploy takes no other.'] : []),
            ...(source.kind === 'files' ? ["The release keeps the files that the project uses. An edit changes only this copy, and a later deploy of the original replaces it."] : []),
            ...(source.compose_files.length > 0 ? [`Compose files: ${source.compose_files.join(', ')}`] : []),
            ...(source.profiles.length > 0 ? [`Active profiles: ${source.profiles.join(', ')}`] : []),
            ...(source.shell_variables.length > 0 ? [`Kept from the shell that ran flyrpc, until you set them in .env: ${source.shell_variables.join(', ')}`] : []),
          ],
          'muted',
        )}
        {#if source.build_args.length > 0}<p class="note warn">The release was built with --build-arg {source.build_args.join(', ')}. The values are not kept, so a redeploy is refused unless build.args in the app's files has them.</p>{/if}
        {#if outdated && page.doing === ''}
          <p class="note warn" role="alert" data-outdated>
            Release {latest.value?.release} has another source than the one that you are editing. Copy what you need, and then discard your edits to load it.
          </p>
        {/if}
        {#if source.kind === 'files'}<SourceFiles {editor} denied={page.denied('deploy') || page.doing} errors={[shown?.error ?? '', ...obstacles]} />{/if}
        {#if source.compose && !page.database}<label class="check"><input type="checkbox" bind:checked={pulls} data-pull /> Also update images whose tags have moved</label>{/if}
        <p class="acts">
          <Act class={shown?.plan ? '' : 'main'} denied={blocked} onpress={() => void plan()} data-review>{planning ? 'Planning…' : editor.edits.size > 0 ? 'Review the changes' : 'Review a redeploy'}</Act>
          {#if planning}<button type="button" class="button" onclick={() => planning?.abort()} data-cancel-check>Cancel</button>{/if}
          {#if editor.edits.size > 0}<button type="button" class="button" onclick={() => discarding.open()} data-discard>Discard edits…</button>{/if}
        </p>
        {#if shown !== null}
          <div class={['stack', { panel: shown.plan !== null }]} role="group" aria-label="Plan" tabindex="-1" bind:this={panel} data-plan>
            {#if shown.plan !== null}
              <h3>What this redeploy changes</h3>
              {#each shown.expected?.lines ?? [] as line (line)}<p data-expected>{line}</p>{/each}
              {#if FileDiff !== undefined}
                {#each editor.edits as [path, after] (path)}<FileDiff {path} before={source.files.find((one) => one.path === path)?.text ?? null} {after} />{/each}
              {:else if editor.edits.size > 0}
                <p class="note warn">The edits of {[...editor.edits.keys()].join(', ')} could not be compared with the live files.</p>
              {/if}
              {#if summaryOf(shown.plan, true).lines.length === 0}<p class="small">{editor.edits.size > 0 ? 'The edits change no service.' : 'No setting differs from the live release.'}</p>{/if}
              <Summary source={shown.plan} />
              {@render notes(texts(shown.plan['notes']).filter((one) => !obstacles.includes(one)), 'muted')}
              {@render notes(texts(shown.plan['host_access']).map((one) => `Needs access to the host: ${one}`), 'note warn')}
              {@render notes(obstacles, 'note bad')}
            {/if}
            {#if shown.error !== ''}<p class="note bad" role="alert">{shown.error}</p>{/if}
            {#if shown.plan !== null && obstacles.length === 0}
              {#if downtime || shown.cause === 'NEEDS_DOWNTIME'}
                <label class="check"><input type="checkbox" bind:checked={downtime} /> Allow downtime: stop the old replica first</label>
              {/if}
              <Starts app={page.app} />
              <p><Act class="main" denied={blocked} onpress={() => void deploy(shown)} data-confirm>Redeploy {page.name}</Act></p>
            {/if}
          </div>
        {/if}
      {/if}
    </div>
  {/if}
</section>

<Question bind:this={discarding} title="Discard your edits?" verb="Discard the edits" danger submit={discard} onclose={() => editor.edits.size === 0 && heading?.focus()}>
  <p>Your changes to {[...editor.edits.keys()].join(', ')} have not been deployed, and cannot be restored.</p>
</Question>

<style>
  .stack {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s3);
    max-width: 52rem;
    overflow-wrap: anywhere;
  }
  .panel {
    padding: var(--s4);
  }
  [data-plan] {
    outline: none;
    scroll-margin-bottom: 6rem;
  }
  h2 {
    outline: none;
  }
  h3 {
    margin: 0;
    font: inherit;
    font-weight: 600;
  }
  .check {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
  }
</style>
