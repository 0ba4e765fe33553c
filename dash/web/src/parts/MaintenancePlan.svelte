<!-- MaintenancePlan - the plan of a maintenance, or its result: first the obstacles, and then who loses time. -->
<script lang="ts">
  import { count, dayClock, plural } from '../lib/format'
  import { stepsOf, type Maintenance } from '../lib/maintenance'

  let { plan }: { plan: Maintenance } = $props()

  const NAMED = 20
  const rows = $derived(plan.machines.map((one) => ({ ...one, steps: stepsOf(one, plan.applied) })))
  const affected = $derived(rows.filter(({ steps }) => steps.length > 0).sort((a, b) => Number(b.obstacle !== null) - Number(a.obstacle !== null)))
  const others = $derived(rows.filter(({ steps }) => steps.length === 0).map(({ machine }) => machine))
</script>

<p>
  <strong>{plan.applied ? 'Booked' : 'Books'} {plural(rows.length, 'machine')} as {plan.name},</strong>
  from {dayClock(Date.parse(plan.starts_at))} until {dayClock(Date.parse(plan.ends_at))}.
</p>
{#each affected as { machine, obstacle, steps } (machine)}
  <div class={['note', obstacle === null ? 'warn' : 'bad']} data-planned={machine}>
    <strong>{machine}</strong>
    {#each steps as step, i (i)}<p>{step}</p>{/each}
  </div>
{/each}
{#if others.length > 0}
  <p class="muted">Nobody loses time on {others.slice(0, NAMED).join(', ')}{others.length > NAMED ? ` and ${count(others.length - NAMED)} more` : ''}.</p>
{/if}
