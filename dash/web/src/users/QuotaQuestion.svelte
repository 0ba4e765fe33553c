<!-- QuotaQuestion - sets a user's quota, or the default. The form begins with the limits in effect. -->
<script lang="ts">
  import { ApiError, ask, text } from '../lib/api'
  import { refusalText } from '../lib/refusal'
  import Question from '../parts/Question.svelte'
  import { limitsOf, type Quota } from './quotas'

  let { fallback, onsaved }: { fallback: Quota | null; onsaved: () => Promise<void> } = $props()

  const GB = 1e9
  const HOUR_S = 3600
  /** By the names of the request's fields. */
  const TITLES = { vms_max: 'VMs', cores_max: 'Cores', memory_max_bytes: 'Memory in GB', ttl_max_s: 'Longest time in hours' } as const
  let question: Question
  /** Null: the default. */
  let user = $state<string | null>(null)
  let choice = $state<'own' | 'none' | 'unlimited'>('own')
  let vms = $state<number | null>(null)
  let cores = $state<number | null>(null)
  let gigabytes = $state<number | null>(null)
  let hours = $state<number | null>(null)
  let devices = $state('')
  /** The text of `devices` that names a kind which no machine has. */
  let doubted = $state<string | null>(null)
  let confirmed = $state(false)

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
    doubted = null
    question.open()
  }

  function refused(thrown: unknown, sent: string): string {
    const fields = thrown instanceof ApiError ? thrown.fields : {}
    if (fields['cause'] === 'UNKNOWN_DEVICE') {
      doubted = sent
      confirmed = false
    }
    const title = Object.entries(TITLES).find(([field]) => field === text(fields, 'field'))?.[1]
    return title === undefined ? refusalText(thrown) : `“${title}” must be more than 0. Leave it empty for no limit.`
  }

  function save(): Promise<string> {
    const isEmpty = [vms, cores, gigabytes, hours].every((limit) => limit === null) && devices.trim() === ''
    const limits = { vms_max: vms, cores_max: cores, memory_max_bytes: whole(gigabytes, GB), ttl_max_s: whole(hours, HOUR_S), devices_max: devices }
    // Without any limit the quota would be removed, and the default would apply instead.
    const unlimited = choice === 'unlimited' || (choice === 'own' && isEmpty && user !== null && fallback !== null)
    const body = unlimited ? { unlimited } : choice === 'own' ? limits : {}
    const path = user === null ? '/v1/default-quota' : `/v1/quotas/${encodeURIComponent(user)}`
    return ask('PUT', confirmed && doubted === devices ? `${path}?confirm=true` : path, body).then(onsaved).then(() => '', (thrown: unknown) => refused(thrown, limits.devices_max))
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
      <label>{TITLES.vms_max} <input class="field" type="number" min="1" placeholder="any" bind:value={vms} data-vms /></label>
      <label>{TITLES.cores_max} <input class="field" type="number" min="1" placeholder="any" bind:value={cores} /></label>
      <label>{TITLES.memory_max_bytes} <input class="field" type="number" min="0" step="any" placeholder="any" bind:value={gigabytes} /></label>
      <label>{TITLES.ttl_max_s} <input class="field" type="number" min="0" step="any" placeholder="any" bind:value={hours} data-hours /></label>
    </div>
    <label>
      Devices
      <input class="field mono" placeholder="any" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={devices} data-devices />
      <span class="muted small">Such as gpu=2, or gpu=0 for none. A whole machine counts with all its cores, memory and devices.</span>
    </label>
    {#if doubted === devices}<label class="check"><input type="checkbox" bind:checked={confirmed} data-confirm /> Machines with such devices will come</label>{/if}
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
  input.field {
    width: 100%;
  }
</style>
