<!-- MachinesFile - exports the cluster's machines file, or uploads one. An upload changes nothing before its plan is accepted. -->
<script lang="ts">
  import { ApiError, sendFile, texts } from '../lib/api'
  import { downloadCsv } from '../lib/download'
  import { count, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { changeText, nameText, STAYING, type Applied, type Plan } from '../lib/machines-file'
  import { refusalText } from '../lib/refusal'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import HoldingList from './HoldingList.svelte'
  import Question from './Question.svelte'

  /** `onapplied` gets null when another upload begins. */
  let { onapplied }: { onapplied: (result: Applied | null) => void } = $props()

  /** The cluster gives the reasons for so many bad rows. */
  const BAD_ROWS_MAX = 20

  let question: Question
  /** A copy, so that the plan and the change have the same bytes even if the file is saved in between. */
  let file = $state.raw<Blob | null>(null)
  let region = $state('')
  let plan = $state.raw<Plan | null>(null)
  let errors = $state.raw<readonly string[]>([])
  let planning = $state(false)
  let accepted = $state(false)
  let plans = 0

  const total = $derived(plan === null ? 0 : plan.added + plan.changed + plan.renamed + plan.removed)
  const busy = $derived(plan?.changes.filter((change) => change.in_use).length ?? 0)
  const losses = $derived(
    [
      plan?.removed && `remove ${plural(plan.removed, 'machine')}`,
      ...(plan?.erased.map(({ contents }) => `erase all ${contents}`) ?? []),
      plan?.opened && `open ${plural(plan.opened, 'machine')} of teams to everybody`,
      plan?.replaces_damaged && 'replace a damaged file',
    ].filter((one) => one),
  )

  const path = (query: Record<string, string>): string => `/v1/machines/file?${new URLSearchParams({ ...query, ...(region === '' ? {} : { region }) })}`

  export function open(): void {
    plans++
    file = plan = null
    errors = []
    region = ''
    planning = false
    onapplied(null)
    question.open()
  }

  async function choose(input: HTMLInputElement): Promise<void> {
    const chosen = input.files?.[0]
    file = chosen === undefined ? null : new Blob([await chosen.arrayBuffer()])
    await replan()
  }

  function replan(): Promise<void> {
    question.clear()
    return makePlan()
  }

  function errorsOf(thrown: unknown): string[] {
    const rows = thrown instanceof ApiError ? texts(thrown.fields, 'bad_rows') : []
    return rows.length === 0 ? [refusalText(thrown)] : rows.length < BAD_ROWS_MAX ? rows : [...rows, 'Later lines may have errors too.']
  }

  async function makePlan(): Promise<void> {
    const turn = ++plans
    plan = null
    errors = []
    accepted = false
    planning = file !== null
    const answer = file === null ? null : file.size === 0 ? ['The file is empty.'] : await sendFile<Plan>(path({ plan: 'true' }), file).catch(errorsOf)
    if (turn === plans) {
      plan = Array.isArray(answer) ? null : answer
      errors = Array.isArray(answer) ? answer : []
      planning = false
    }
  }

  async function submit(): Promise<string> {
    if (plan === null || file === null) {
      return planning ? 'The plan is not ready yet.' : 'Choose a file that has no errors.'
    }
    const { version } = plan
    try {
      onapplied(await sendFile<Applied>(path({ replaces: String(version), confirm: String(accepted), wait: 'true' }), file))
      return ''
    } catch (thrown) {
      await makePlan()
      const overtaken = thrown instanceof ApiError && thrown.status === 409 && (plan?.version ?? version) !== version
      return overtaken ? 'Another admin has changed the machines file since your plan was made, so yours was not applied. The plan above is new, and shows what your file would change now.' : refusalText(thrown)
    }
  }

  async function download(): Promise<void> {
    try {
      await downloadCsv('/v1/machines/file?format=csv', 'machines.csv')
    } catch (thrown) {
      errors = errorsOf(thrown)
    }
  }

  /** The cluster names a row as a compiler does. */
  const inWords = (message: string): string => message.replace(/\bfile:(\d+):/g, 'Line $1:')
</script>

<Act denied={denial(live.who, 'admin')} onpress={open} data-machines-file>Machines file…</Act>
<Question bind:this={question} title="Machines file" verb={plan === null ? 'Apply' : `Apply ${plural(total, 'change')}`} danger={losses.length > 0} {submit}>
  <p class="muted">
    A CSV file lists the machines that users reserve, with columns such as <code>name,region,address,cores,memory_gb,labels</code>. Names and addresses are enough for
    machines that are reserved whole. An upload replaces the whole list.
  </p>
  <div><button type="button" class="button" onclick={() => void download()} data-export>Export the current file</button></div>
  <label>File to upload<input type="file" accept=".csv,.tsv,.txt,text/csv" required onclick={(event) => (event.currentTarget.value = '')} onchange={(event) => void choose(event.currentTarget)} /></label>
  <label>
    Region of rows that have none
    <select class="field" bind:value={region} onchange={() => void replan()}>
      <option value="">Default</option>
      {#each [...live.regions].sort((a, b) => (a.code < b.code ? -1 : 1)) as one (one.index)}<option value={one.code}>{one.code} {one.city}</option>{/each}
    </select>
  </label>
  <div class="form" aria-live="polite" data-plan>
    {#if planning}<p class="muted">Making the plan…</p>{/if}
    {#if errors.length > 0}<p class="note bad lines">{errors.map(inWords).join('\n')}</p>{/if}
    {#if plan !== null}
      <p class="numbers">
        <strong>{plural(plan.machines, 'machine')}:</strong>
        {count(plan.added)} to add, {count(plan.changed)} to change, {count(plan.renamed)} to rename, {count(plan.removed)} to remove.
      </p>
      {#each plan.warnings as warning, i (i)}<p class="note warn">{inWords(warning)}</p>{/each}
      {#if plan.replaces_damaged}<p class="note warn">Most peers have lost their copies of the stored file, so this file may also remove machines that the plan does not list.</p>{/if}
      {#if busy > 0}<p class="note warn">{plural(busy, 'machine')} that this file changes {busy === 1 ? 'is' : 'are'} in use. No reservation ends, and a machine keeps its name until it has no VMs.</p>{/if}
      <HoldingList heading={STAYING} all={plan.holdings} />
      {#if plan.incomplete.includes('booking')}<p class="note warn">A peer does not answer, so the deleted or moved machines may have further reservations and bookings.</p>{/if}
      {#if total > 0}
        <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
        <ul class="small" tabindex="0" aria-label="Changes">
          {#each plan.changes as change, i (i)}
            <li><span class="muted">{change.action}</span> <strong>{nameText(change)}</strong>{change.in_use ? ' (in use)' : ''}: {changeText(change)}</li>
          {/each}
          {#if total > plan.changes.length}<li class="muted">and {count(total - plan.changes.length)} more</li>{/if}
        </ul>
      {/if}
      {#if losses.length > 0}<label class="check"><input type="checkbox" required bind:checked={accepted} /> Yes, {losses.join(', and ')}</label>{/if}
    {/if}
  </div>
</Question>

<style>
  input[type='file'] {
    max-width: 100%;
  }
  .lines {
    white-space: pre-line;
  }
  ul {
    max-height: 12rem;
    padding: var(--s2) var(--s3);
    overflow-y: auto;
    border-radius: var(--r-control);
    background: var(--raised);
  }
</style>
