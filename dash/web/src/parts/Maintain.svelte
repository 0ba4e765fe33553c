<!-- Maintain - takes machines back for a time. It shows the plan of `flyrpc machines maintain` before it changes anything. -->
<script lang="ts">
  import { ask, type Json } from '../lib/api'
  import { readPeriod, timesOf, typedPeriod } from '../lib/bookings'
  import { plural } from '../lib/format'
  import { isSamePlan, type Maintenance } from '../lib/maintenance'
  import { refusalText } from '../lib/refusal'
  import PeriodFields from '../plan/PeriodFields.svelte'
  import MaintenancePlan from './MaintenancePlan.svelte'
  import Question from './Question.svelte'
  import Reason from './Reason.svelte'

  const TYPING_MS = 400
  const HOUR_MS = 3_600_000

  let question: Question
  let dialog: HTMLDialogElement
  let isOpen = $state(false)
  let names = $state('')
  let where = $state('')
  let reason = $state('')
  let typed = $state(typedPeriod({ fromMs: 0, toMs: HOUR_MS }))
  /** The answer to one request. A text is its refusal. */
  let planned = $state.raw<{ request: Json; answer: Maintenance | string } | null>(null)
  let result = $state.raw<Maintenance | null>(null)

  /** A text says what is missing. */
  const request = $derived.by((): Json | string => {
    const period = readPeriod(typed)
    const machines = names.split(/[\s,]+/).filter((name) => name !== '')
    if (typeof period === 'string') {
      return period
    }
    if ((machines.length === 0 && where.trim() === '') || reason.trim() === '') {
      return 'The plan appears when you have named the machines and a reason.'
    }
    return { ...(machines.length > 0 ? { machines } : {}), ...(where.trim() === '' ? {} : { where: where.trim() }), ...timesOf(period), reason: reason.trim() }
  })
  const answer = $derived(planned?.request === request ? planned.answer : null)
  const plan = $derived(typeof answer === 'string' ? null : answer)

  const post = (query: string, body: Json): Promise<Maintenance> => ask('POST', `/v1/maintenances${query}`, body) as Promise<Json & Maintenance>

  async function makePlan(asked: Json): Promise<Maintenance | string> {
    const made = await post('?plan=true', asked).catch(refusalText)
    planned = asked === request ? { request: asked, answer: made } : planned
    return made
  }

  $effect(() => {
    const asked = request
    const pause = isOpen && typeof asked !== 'string' ? window.setTimeout(() => (question.clear(), void makePlan(asked)), TYPING_MS) : 0
    return () => window.clearTimeout(pause)
  })

  export function open(machine = ''): void {
    const tomorrow = new Date()
    tomorrow.setDate(tomorrow.getDate() + 1)
    const fromMs = tomorrow.setHours(9, 0, 0, 0)
    typed = typedPeriod({ fromMs, toMs: fromMs + 3 * HOUR_MS })
    names = machine
    where = reason = ''
    isOpen = true
    question.open()
  }

  /** Nothing restores a shortened reservation, so the plan must still be the one that the admin has seen. */
  async function submit(): Promise<string> {
    const [asked, seen] = [request, plan]
    if (typeof asked === 'string' || seen === null) {
      return 'There is no plan to carry out yet.'
    }
    const now = await makePlan(asked)
    if (typeof now === 'string' || !now.possible) {
      return 'Nothing was changed, because of the obstacle above.'
    }
    if (!isSamePlan(seen, now)) {
      return 'Nothing was changed, because the plan above is new. Review it, and press again.'
    }
    const body = { ...asked, where: undefined, machines: seen.machines.map(({ machine }) => machine), name: seen.name }
    return post('', body).then((done) => ((result = done), ''), refusalText)
  }

  function closed(): void {
    isOpen = false
    if (result !== null) {
      dialog.showModal()
    }
  }
</script>

<Question bind:this={question} title="Plan a maintenance" verb={plan === null ? 'Book the machines' : `Book ${plural(plan.machines.length, 'machine')}`} danger={plan?.machines.some(({ shorten, cancel }) => shorten.length + cancel.length > 0) ?? false} {submit} onclose={closed}>
  <p class="muted">It shortens the reservations and cancels the bookings that are in its way, and tells their owners.</p>
  <label>Machines<input class="field" placeholder="pi-01 pi-02" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={names} /></label>
  <label>Conditions<input class="field mono" placeholder="rack=3" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={where} /></label>
  <PeriodFields bind:typed />
  <Reason title="Reason, which the owners see" bind:value={reason} />
  <div class="form" aria-live="polite" data-plan>
    {#if plan !== null}
      <MaintenancePlan {plan} />
    {:else if typeof answer === 'string'}
      <p class="note bad">{answer}</p>
    {:else}
      <p class="muted">{typeof request === 'string' ? request : 'Making the plan…'}</p>
    {/if}
  </div>
</Question>

<dialog bind:this={dialog} aria-label="The maintenance" onclose={() => (result = null)}>
  {#if result !== null}
    <div class="form" data-maintenance>
      <h2>The maintenance is booked</h2>
      <MaintenancePlan plan={result} />
      <p class="muted">To end it, cancel its booking under Reservations. That restores no reservation and no booking.</p>
      <button type="button" class="button main" onclick={() => dialog.close()} data-done>Done</button>
    </div>
  {/if}
</dialog>

<style>
  dialog {
    overflow-wrap: anywhere;
  }
  .main {
    justify-self: end;
  }
</style>
