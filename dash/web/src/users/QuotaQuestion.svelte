<!-- QuotaQuestion - sets a user's quota, or the default. The form begins with the limits in effect. -->
<script lang="ts">
  import { ask, reasonOf } from '../lib/api'
  import Question from '../parts/Question.svelte'
  import { limitsOf, type Quota } from './quotas'

  let { fallback, onsaved }: { fallback: Quota | null; onsaved: () => Promise<void> } = $props()

  const GB = 1e9
  const HOUR_S = 3600
  let question: Question
  /** Null: the default. */
  let user = $state<string | null>(null)
  let choice = $state<'own' | 'none' | 'unlimited'>('own')
  let vms = $state<number | null>(null)
  let cores = $state<number | null>(null)
  let gigabytes = $state<number | null>(null)
  let hours = $state<number | null>(null)
  let devices = $state('')

  const scaled = (value: number | null | undefined, unit: number): number | null => (value == null ? null : value / unit)
  const whole = (value: number | null, unit: number): number | null => (value === null ? null : Math.round(value * unit))

  export function open(name: string | null, present: Quota | null): void {
    user = name
    choice = present?.unlimited ? 'unlimited' : 'own'
    vms = present?.vms_max ?? null
    cores = present?.cores_max ?? null
    gigabytes = scaled(present?.memory_max_bytes, GB)
    hours = scaled(present?.ttl_max_s, HOUR_S)
    devices = Object.entries(present?.devices_max ?? {}).map(([kind, max]) => `${kind}=${max}`).join(', ')
    question.open()
  }

  function save(): Promise<string> {
    const isEmpty = [vms, cores, gigabytes, hours].every((limit) => limit === null) && devices.trim() === ''
    const limits = { vms_max: vms, cores_max: cores, memory_max_bytes: whole(gigabytes, GB), ttl_max_s: whole(hours, HOUR_S), devices_max: devices }
    // Without any limit the quota would be removed, and the default would apply instead.
    const unlimited = choice === 'unlimited' || (choice === 'own' && isEmpty && user !== null && fallback !== null)
    const body = unlimited ? { unlimited } : choice === 'own' ? limits : {}
    return ask('PUT', user === null ? '/v1/default-quota' : `/v1/quotas/${encodeURIComponent(user)}`, body).then(onsaved).then(() => '', reasonOf)
  }
</script>

<Question bind:this={question} title={user === null ? 'The default quota' : `The quota of ${user}`} verb="Save the quota" submit={save}>
  {#if user === null}<p>It limits each user who has no quota, admins too.</p>{/if}
  <label>
    Quota
    <select class="field" bind:value={choice} data-choice>
      <option value="own">These limits</option>
      <option value="none">{user !== null && fallback !== null ? 'The default' : 'No quota'}</option>
      {#if user !== null && (fallback !== null || choice === 'unlimited')}<option value="unlimited">Unlimited, despite the default</option>{/if}
    </select>
    {#if choice === 'none' && user !== null && fallback !== null}<span class="muted small">{limitsOf(fallback)}</span>{/if}
  </label>
  {#if choice === 'own'}
    <div class="limits">
      <label>VMs <input class="field" type="number" min="1" placeholder="any" bind:value={vms} data-vms /></label>
      <label>Cores <input class="field" type="number" min="1" placeholder="any" bind:value={cores} /></label>
      <label>Memory in GB <input class="field" type="number" min="0" step="any" placeholder="any" bind:value={gigabytes} /></label>
      <label>Longest time in hours <input class="field" type="number" min="0" step="any" placeholder="any" bind:value={hours} data-hours /></label>
    </div>
    <label>
      Devices
      <input class="field mono" placeholder="any" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={devices} data-devices />
      <span class="muted small">Such as gpu=2, or gpu=0 for none. A whole machine counts with all its cores, memory and devices.</span>
    </label>
  {/if}
  <p class="muted small">A lower limit ends no VM or reservation.</p>
</Question>

<style>
  .limits {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    align-items: end;
    gap: var(--s3);
  }
  input {
    width: 100%;
  }
</style>
