<!-- Trash - deleted apps, volumes and files, and the dialogs that restore them or delete them permanently. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { absentOf, emptyText, type Incomplete } from '../lib/absent'
  import { ask, reasonOf, text } from '../lib/api'
  import { changeApp, failureOf } from '../lib/change'
  import { apps } from '../lib/apps.svelte'
  import { bytes, dayClock } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { resultsOf } from '../lib/progress'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Absent from '../parts/Absent.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'

  interface Entry {
    readonly id: string
    readonly kind: string
    readonly name: string
    readonly user: string
    readonly detail: string
    readonly bytes: number
    readonly deleted_at: string
    readonly expires_at: string | null
    readonly machines: readonly string[]
  }
  interface Trash extends Incomplete {
    readonly entries: readonly Entry[]
    readonly evicted: readonly Entry[]
  }

  const RETURNS: Readonly<Record<string, string>> = {
    app: 'The app returns with its last release, secrets, settings, collaborators and domains.',
    volume: 'The volume returns with its snapshots.',
    snapshot: "The data returns as the newest snapshot of its volume. You can then restore that snapshot in the app's settings, under Volumes.",
    files: 'The files return to their volume.',
    database: 'The files return as a new volume, which you can then mount.',
    written: 'The files return as a new volume. To give them back to their app instead, use flyrpc apps keep with --from.',
  }

  const trash = new Resource<Trash>(() => '/v1/trash')
  const absent = $derived(absentOf(trash.value))
  let restoring: Question
  let deleting: Question
  let report: HTMLElement | undefined = $state()
  let chosen = $state.raw<Entry | null>(null)
  let name = $state('')
  let outcome = $state.raw<{ text: string; app: string; said: readonly string[] } | null>(null)

  onMount(() => trash.watch(5000))

  const titleOf = (entry: Entry | null): string => `${entry?.kind === 'snapshot' || entry?.kind === 'files' || entry?.kind === 'database' ? `${entry.kind} of` : entry?.kind === 'written' ? 'written files of' : entry?.kind} ${entry?.name}`

  function open(question: Question, entry: Entry): void {
    chosen = entry
    name = ''
    outcome = null
    question.open()
  }
  async function restore(entry: Entry): Promise<string> {
    const end = await changeApp('POST', `/v1/trash/${entry.id}/restore`, name === '' ? {} : { name }, () => undefined).catch(reasonOf)
    await Promise.all([trash.refresh(), apps.refresh()])
    if (typeof end === 'string' || end.code !== 0) {
      return typeof end === 'string' ? end : failureOf(end)
    }
    const isNew = name !== '' || entry.kind === 'database' || entry.kind === 'written'
    outcome = {
      text: `Restored the ${titleOf(entry)}${isNew ? ` as the volume ${text(end.result, 'name')}` : ''}.`,
      app: entry.kind === 'app' ? entry.name : '',
      said: resultsOf(end.notices),
    }
    return ''
  }
  async function remove(entry: Entry): Promise<string> {
    const error = await ask('DELETE', `/v1/trash/${entry.id}`).then(() => '', reasonOf)
    await trash.refresh()
    if (error === '') {
      outcome = { text: absent.length > 0 ? `The hosts that answered have deleted the ${titleOf(entry)}.` : `Deleted the ${titleOf(entry)}.`, app: '', said: [] }
    }
    return error
  }
</script>

<nav class="crumb small muted" aria-label="Breadcrumb"><a href="/backups">Data and backups</a> /</nav>
<div class="head"><h1 tabindex="-1">Trash</h1></div>
<p class="muted about">Hosts keep deleted apps and data for up to seven days, unless they need the disk space. Backups do not include the trash.</p>

<section class="sect first" aria-label="Entries">
  {#if outcome !== null}
    <div class="note" role="status" tabindex="-1" bind:this={report} data-outcome>
      <p>{outcome.text} {#if outcome.app !== ''}<a href="/app/{outcome.app}">Open {outcome.app}</a>{/if}</p>
      {#each outcome.said as line, i (i)}<p class="muted small">{line}</p>{/each}
    </div>
  {/if}
  {#if trash.error !== ''}<p class="note warn" role="alert">The trash could not be read: {trash.error}</p>{/if}
  <Absent nodes={absent} what="entries" />
  <ul class="items">
    {#each trash.value?.entries ?? [] as entry (entry.id)}
      <li data-entry="{entry.kind} {entry.name}">
        <div class="what">
          <span><strong>{entry.name}</strong> <span class="muted">{entry.kind} of {entry.user}{entry.bytes > 0 ? `, ${bytes(entry.bytes)}` : ''}</span></span>
          {#if entry.detail !== ''}<span class="small">{entry.detail}</span>{/if}
          <span class="muted small numbers">
            deleted {dayClock(Date.parse(entry.deleted_at))}, kept on {entry.machines.join(', ')}{entry.expires_at === null ? '' : ` until ${dayClock(Date.parse(entry.expires_at))}`}
          </span>
        </div>
        <div class="acts">
          <Act class="slim" denied={denial(live.who, 'change')} onpress={() => open(restoring, entry)} aria-label="Restore the {titleOf(entry)}" data-restore>Restore…</Act>
          <Act class="slim" denied={denial(live.who, 'destroy')} onpress={() => open(deleting, entry)} aria-label="Delete the {titleOf(entry)} permanently" data-delete>Delete…</Act>
        </div>
      </li>
    {:else}
      <li class="muted" data-empty>{trash.error !== '' ? 'The contents are unknown.' : trash.value === null ? 'Loading…' : emptyText(absent, 'The trash is empty.')}</li>
    {/each}
    {#each trash.value?.evicted ?? [] as entry (entry.id)}
      <li class="muted">The {titleOf(entry)} was deleted early, because {entry.machines.join(', ')} needed the disk space.</li>
    {/each}
  </ul>
</section>
<p class="same">Command line: <code>flyrpc trash list</code>, <code>flyrpc trash restore ID</code></p>

<Question bind:this={restoring} title="Restore the {titleOf(chosen)}?" verb="Restore" submit={() => (chosen === null ? Promise.resolve('') : restore(chosen))} onclose={() => report?.focus()}>
  <p>{RETURNS[chosen?.kind ?? ''] ?? ''} A restore replaces nothing that exists.</p>
  {#if chosen?.kind !== 'app'}
    <label>As a new volume with this name (optional) <input class="field" pattern="[^: ]+" maxlength="63" title="A name without spaces or colons" autocapitalize="off" spellcheck="false" bind:value={name} /></label>
  {/if}
</Question>
<Question bind:this={deleting} title="Delete the {titleOf(chosen)} permanently?" verb="Delete permanently" danger submit={() => (chosen === null ? Promise.resolve('') : remove(chosen))} onclose={() => report?.focus()}>
  <p>The entry cannot be restored afterwards.</p>
</Question>

<style>
  .about {
    max-width: 46rem;
  }
  .first {
    margin-top: var(--s4);
  }
</style>
