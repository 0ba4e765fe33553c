<!-- MachinesFile - exports the cluster's machines file, or uploads one. An upload changes nothing before its plan is accepted. -->
<script lang="ts">
  import { fetchText, reasonOf, sendFile } from '../lib/api'
  import { bytes, count, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import Question from './Question.svelte'

  type Row = Readonly<Record<string, unknown>> & { readonly name: string }
  interface Change {
    readonly action: string
    readonly before: Row | null
    readonly after: Row | null
  }
  interface Plan {
    readonly version: number
    readonly machines: number
    readonly added: number
    readonly changed: number
    readonly renamed: number
    readonly removed: number
    readonly replaces_damaged: boolean
    readonly erases_addresses: boolean
    readonly erases_labels: boolean
    readonly erases_devices: boolean
    readonly changes: readonly Change[]
    readonly warnings: readonly string[]
  }

  let question: Question
  /** A copy, so that the plan and the change have the same bytes even if the file is saved in between. */
  let file = $state.raw<Blob | null>(null)
  let region = $state('')
  let plan = $state.raw<Plan | null>(null)
  let error = $state('')
  let planning = $state(false)
  let accepted = $state(false)
  let done = $state('')
  let plans = 0

  const total = $derived(plan === null ? 0 : plan.added + plan.changed + plan.renamed + plan.removed)
  const losses = $derived(
    [
      plan?.removed && `remove ${plural(plan.removed, 'machine')}`,
      plan?.erases_addresses && 'erase all addresses',
      plan?.erases_labels && 'erase all labels',
      plan?.erases_devices && 'erase all devices',
      plan?.replaces_damaged && 'replace a damaged file',
    ].filter((one) => one),
  )

  const path = (query: Record<string, string>): string => `/v1/machines/file?${new URLSearchParams({ ...query, ...(region === '' ? {} : { region }) })}`

  export function open(): void {
    plans++
    file = plan = null
    error = done = ''
    planning = false
    question.open()
  }

  async function choose(input: HTMLInputElement): Promise<void> {
    const chosen = input.files?.[0]
    file = chosen === undefined ? null : new Blob([await chosen.arrayBuffer()])
    await makePlan()
  }

  async function makePlan(): Promise<void> {
    const turn = ++plans
    plan = null
    error = ''
    accepted = false
    planning = file !== null
    const answer = file === null ? null : await sendFile<Plan>(path({ plan: 'true' }), file).catch(reasonOf)
    if (turn === plans) {
      plan = typeof answer === 'string' ? null : answer
      error = typeof answer === 'string' ? answer : ''
      planning = false
    }
  }

  async function submit(): Promise<string> {
    if (plan === null || file === null) {
      return planning ? 'The plan is not ready yet.' : 'Choose a file that has no errors.'
    }
    try {
      const { machines } = await sendFile<Plan>(path({ replaces: String(plan.version), confirm: String(accepted) }), file)
      done = `The machines file is stored, with ${plural(machines, 'machine')}.`
      return ''
    } catch (thrown) {
      await makePlan() // another admin may have changed the file
      return reasonOf(thrown)
    }
  }

  async function download(): Promise<void> {
    try {
      const link = document.createElement('a')
      link.href = URL.createObjectURL(new Blob([await fetchText('/v1/machines/file?format=csv')], { type: 'text/csv' }))
      link.download = 'machines.csv'
      link.click()
      URL.revokeObjectURL(link.href)
    } catch (thrown) {
      error = reasonOf(thrown)
    }
  }

  /** The cluster names a row as a compiler does. */
  const inWords = (message: string): string => message.replace(/\bfile:(\d+):/g, 'Line $1:')

  function valueText(field: string, value: unknown): string {
    if (typeof value === 'number' && field.includes('memory')) {
      return bytes(value)
    }
    return (typeof value === 'string' ? value : Array.isArray(value) ? value.join(' ') : JSON.stringify(value ?? []).replace(/["{}[\]]/g, '')) || 'none'
  }

  function detail({ before, after }: Change): string {
    if (before === null || after === null) {
      return ''
    }
    return Object.keys({ ...before, ...after })
      .filter((field) => JSON.stringify(before[field]) !== JSON.stringify(after[field]))
      .map((field) => `${field.replace('_bytes', '').replaceAll('_', ' ')}: ${valueText(field, before[field])} → ${valueText(field, after[field])}`)
      .join('; ')
  }
</script>

<Act denied={denial(live.who, 'admin')} onpress={open} data-machines-file>Machines file…</Act>
<span class="hidden-text" role="status">{done}</span>
<Question bind:this={question} title="Machines file" verb={plan === null ? 'Apply' : `Apply ${plural(total, 'change')}`} danger={losses.length > 0} {submit}>
  <p class="muted">
    A CSV file lists the machines that users reserve, with columns such as <code>name,region,address,cores,memory_gb,labels</code>. An upload replaces the whole list.
    Flylight does not check these machines.
  </p>
  <div><button type="button" class="button" onclick={() => void download()} data-export>Export the current file</button></div>
  <label>File to upload<input type="file" accept=".csv,.tsv,.txt,text/csv" required onclick={(event) => (event.currentTarget.value = '')} onchange={(event) => void choose(event.currentTarget)} /></label>
  <label>
    Region of rows that have none
    <select class="field" bind:value={region} onchange={() => void makePlan()}>
      <option value="">Every row has a region</option>
      {#each [...live.regions].sort((a, b) => (a.code < b.code ? -1 : 1)) as one (one.index)}<option value={one.code}>{one.code} {one.city}</option>{/each}
    </select>
  </label>
  <div class="form" aria-live="polite" data-plan>
    {#if planning}<p class="muted">Making the plan…</p>{/if}
    {#if error !== ''}<p class="note bad lines">{inWords(error)}</p>{/if}
    {#if plan !== null}
      <p class="numbers">
        <strong>{plural(plan.machines, 'machine')}:</strong>
        {count(plan.added)} to add, {count(plan.changed)} to change, {count(plan.renamed)} to rename, {count(plan.removed)} to remove.
      </p>
      {#each plan.warnings as warning, i (i)}<p class="note warn">{inWords(warning)}</p>{/each}
      {#if total > 0}
        <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
        <ul class="small" tabindex="0" aria-label="Changes">
          {#each plan.changes as change, i (i)}
            <li><span class="muted">{change.action}</span> <strong>{(change.after ?? change.before)?.name}</strong> {detail(change)}</li>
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
