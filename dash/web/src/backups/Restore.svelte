<!-- Restore - two dialogs: the first chooses what to restore from a backup, and the second shows the plan and asks. -->
<script lang="ts">
  import { reasonOf, type Json } from '../lib/api'
  import Question from '../parts/Question.svelte'
  import Summary from '../parts/Summary.svelte'
  import { activity, read } from './jobs.svelte'
  import type { Backup, Content, Result } from './types'
  import { when } from './words'

  let { onstart }: { onstart: () => void } = $props()

  const EVERYTHING = -1

  let choosing: Question
  let confirming: Question
  let backup = $state.raw<Backup | null>(null)
  /** Null: still being read. */
  let contents = $state.raw<readonly Content[] | null>(null)
  let unreadable = $state('')
  let index = $state<number | null>(null)
  let mode = $state<'copy' | 'replace' | 'missing'>('copy')
  let name = $state('')
  let withDatabases = $state(false)
  /** The request that was planned, which alone may run. */
  let plan = $state.raw<{ body: Json; result: Result; time: string | null; app?: string } | null>(null)

  const content = $derived(index === null ? undefined : contents?.[index])
  const copies = $derived(content?.kind === 'app' && mode === 'copy')
  const existing = $derived(plan?.result.existing ?? [])
  const planned = $derived(plan?.result.planned ?? [])
  /** Without `overwrite`, the cluster refuses to replace what has appeared since the plan. */
  const overwrites = $derived(plan?.body['skip_existing'] !== true && existing.length > 0)

  /** `app`: the one to choose at first. */
  export async function open(from: Backup, app: string): Promise<void> {
    backup = from
    contents = plan = index = null
    unreadable = ''
    choosing.open()
    const listed = await read('/list', { from: from.id }).then(({ result }) => result.contents ?? [], reasonOf)
    if (backup !== from || contents !== null) {
      return
    }
    if (typeof listed === 'string') {
      unreadable = listed
      return
    }
    contents = listed.filter((one) => one.kind === 'app' || (one.kind === 'volume' && one.snapshot !== null))
    const found = contents.findIndex((one) => one.kind === 'app' && (app === '' || one.name === app))
    choose(found < 0 ? null : found)
  }
  function choose(chosen: number | null): void {
    index = chosen
    withDatabases = false
    mode = content?.kind === 'app' ? 'copy' : 'missing'
    name = `${content?.name.slice(0, 58) ?? ''}-copy`
  }
  async function makePlan(): Promise<string> {
    const body = {
      from: backup?.id,
      ...(content === undefined ? { everything: index === EVERYTHING } : { [content.kind]: content.name, owner: content.owner }),
      ...(content?.kind === 'app' && withDatabases ? { with_databases: true } : {}),
      ...(copies ? { as: name } : mode === 'missing' ? { skip_existing: true } : {}),
    }
    const app = content?.kind === 'app' ? { app: copies ? name : content.name } : {}
    const time = backup?.time ?? null
    return read('/restore', { ...body, dry_run: true }).then(({ result }) => {
      plan = { body, result, time, ...app }
      return ''
    }, reasonOf)
  }
  async function restore(): Promise<string> {
    const texts = { doing: `Restoring from the backup of ${when(plan?.time ?? null)}`, done: 'The restore is complete. Apps may need a moment to become healthy.', app: plan?.app }
    return activity.start(texts, 'POST', '/restore', { ...plan?.body, overwrite: overwrites }).then(() => (onstart(), ''), reasonOf)
  }
</script>

<Question bind:this={choosing} title="Restore from the backup of {when(backup?.time ?? null)}" verb="Show the plan" submit={makePlan} onclose={() => (plan === null ? undefined : confirming.open())}>
  <label>
    What to restore
    <select class="field" required value={index ?? ''} onchange={({ currentTarget }) => choose(currentTarget.value === '' ? null : Number(currentTarget.value))} data-what>
      {#if index === null}<option value="">{contents !== null ? 'Choose…' : unreadable === '' ? 'Reading the backup…' : 'Unknown'}</option>{/if}
      {#each contents ?? [] as one, i (i)}<option value={i}>{one.kind === 'app' ? 'App' : 'Volume'} {one.name} of {one.owner}</option>{/each}
      {#if contents !== null}<option value={EVERYTHING}>Everything in the backup</option>{/if}
    </select>
  </label>
  {#if unreadable !== ''}<p class="note bad" role="alert">The backup could not be read: {unreadable}</p>{/if}
  {#if index !== null}
    <div class="modes" role="radiogroup" aria-label="How to restore">
      {#if content?.kind === 'app'}<label class="check"><input type="radio" name="mode" value="copy" bind:group={mode} /> As a copy beside the original</label>{/if}
      <label class="check"><input type="radio" name="mode" value="missing" bind:group={mode} /> Only what the cluster lacks, or the rest of an interrupted restore</label>
      <label class="check"><input type="radio" name="mode" value="replace" bind:group={mode} /> In place, replacing the present data</label>
    </div>
    {#if content?.kind === 'app'}<label class="check"><input type="checkbox" bind:checked={withDatabases} data-with-databases /> Include the app's own databases</label>{/if}
    {#if copies}
      <label>Name of the copy <input class="field" required pattern="[a-z0-9][a-z0-9\-]*" maxlength="63" title="Lower-case letters, digits and hyphens" autocapitalize="off" spellcheck="false" bind:value={name} data-copy-name /></label>
    {/if}
  {/if}
  <p class="muted small">Nothing changes until you confirm the plan.</p>
</Question>

<Question bind:this={confirming} title={overwrites ? 'Overwrite the present data?' : 'Restore this?'} verb={overwrites ? 'Overwrite and restore' : 'Restore'} danger={overwrites} submit={restore}>
  <div class="part" data-plan>
    <p>{planned.length === 0 ? 'The cluster has all of these apps and volumes, so the restore writes none.' : `From the backup of ${when(plan?.time ?? null)}:`}</p>
    <ul class="listed">{#each planned as text, i (i)}<li>{text}</li>{/each}</ul>
  </div>
  {#if existing.length > 0}
    <div class={['part', { note: overwrites, bad: overwrites }]} data-existing>
      <p>{overwrites ? 'These exist, and their changes since the backup will be lost:' : 'These exist, and stay unless they are listed above:'}</p>
      <ul class="listed">{#each existing as text, i (i)}<li>{text}</li>{/each}</ul>
    </div>
    <Summary source={plan?.result} />
  {/if}
  {#if (plan?.result.notes?.length ?? 0) + (plan?.result.left_out?.length ?? 0) > 0}
    <ul class="listed small" data-notes>
      {#each plan?.result.notes ?? [] as text, i (i)}<li>{text}</li>{/each}
      {#each plan?.result.left_out ?? [] as text, i (i)}<li>the copy is without {text}</li>{/each}
    </ul>
  {/if}
  {#if overwrites}<label class="check"><input type="checkbox" required data-accept /> Overwrite them. Apps that use these volumes stop meanwhile.</label>{/if}
</Question>

<style>
  .modes,
  .part {
    display: grid;
    gap: var(--s2);
  }
  .listed {
    padding-left: var(--s4);
    list-style: disc;
  }
</style>
