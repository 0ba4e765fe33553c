<!-- DeploySettings - the form between the plan of a deploy and its start. It keeps what was typed while it is hidden. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { entrancesAfter, reachOf, reachSettings, type Reach } from '../app/audience'
  import { DATABASE_KINDS, type DatabaseKind } from '../app/databases'
  import { deploySettings, fieldsOf, inGroups, type SettingTable } from '../app/settings'
  import type { Entrance } from '../app/types'
  import { isObject, reasonOf, type Json } from '../lib/api'
  import { settled, variablesOf } from '../app/lines.svelte'
  import Starts from '../app/Starts.svelte'
  import { apps } from '../lib/apps.svelte'
  import { audience, AUDIENCE_MS } from '../lib/audience.svelte'
  import { Resource } from '../lib/resource.svelte'
  import AudienceQuestion from './AudienceQuestion.svelte'
  import Audiences from './Audiences.svelte'
  import ReachChoice from './ReachChoice.svelte'
  import SettingField from './SettingField.svelte'
  import Summary from './Summary.svelte'

  interface Props {
    /** Null: the form is hidden. */
    plan: Readonly<Json> | null
    name: string
    git: boolean
    /** Of the last attempt. */
    cause: string
    /** A new app gets the database before its deploy. */
    ondeploy: (settings: Json, database: DatabaseKind | '') => void
    /** The plan must be made for the name, because an app has it. */
    onrename: () => void
  }
  let { plan, name = $bindable(), git, cause, ondeploy, onrename }: Props = $props()

  const table = new Resource<SettingTable>(() => '/v1/app-settings')
  let limiting: AudienceQuestion
  let copies = $state<number | null>(null)
  let port = $state<number | null>(null)
  let env = $state('')
  let secrets = $state('')
  let volumes = $state('')
  let database = $state<DatabaseKind | ''>('')
  let typed = $state<Record<string, string>>({})
  let downtime = $state(false)
  let chosen = $state<Reach | null>(null)
  let invalid = $state('')

  const compose = $derived(Array.isArray(plan?.['services']))
  const existing = $derived(apps.all.find((one) => one.name === name && !one.pending))
  /** The plan describes another app than the one that would be deployed. */
  const stale = $derived(plan?.['name'] !== name && (existing !== undefined || apps.all.some((one) => one.name === plan?.['name'])))
  const more = $derived(deploySettings(table.value?.settings ?? [], compose, git, existing !== undefined))
  const entrance = (kind: string, address: string | null): Entrance => ({ kind, address, process: null, audience: 'everyone', added_by: null })
  /** The plan's, and those that the form adds. */
  const entrances = $derived([
    ...(Array.isArray(plan?.['audiences']) ? (plan['audiences'] as Entrance[]) : []),
    ...(port === null || compose ? [] : [entrance('stable_port', null)]),
    ...(typed['publish'] ?? '').split('\n').filter((line) => line.trim() !== '').map((line) => entrance('published_port', line.trim())),
  ])
  const hasPort = $derived(entrances.some((one) => one.kind === 'stable_port'))
  const cluster = $derived(audience.value?.automatic_ports)
  const planned = $derived(cluster === undefined ? undefined : reachOf({ private: false, public: plan?.['public'] === true }, cluster))
  const reach = $derived(!hasPort ? undefined : chosen === null || (chosen === 'lan' && cluster !== 'lan') ? planned : chosen)

  let reading = false

  onMount(() => void table.refresh())
  onMount(() => audience.watch(AUDIENCE_MS))

  function settingsOf(): Promise<Json> {
    const access = planned === undefined || reach === undefined || cluster === undefined ? {} : reachSettings(planned, reach, cluster)
    const common = { ...fieldsOf(more.filter((one) => existing !== undefined || !['cores', 'memory'].includes(one.name) || typed[one.name]?.trim() !== 'shared'), typed), name, secrets: variablesOf('Secrets', secrets), ...(downtime ? { allow_downtime: true } : {}), ...access }
    const mounts = volumes.split('\n').map((line) => line.trim()).filter((line) => line !== '')
    return settled(compose ? common : { ...common, env: variablesOf('Variables', env), keep_env: true, volumes: mounts, ...(copies === null ? {} : { copies }), ...(port === null ? {} : { port }) })
  }
  async function onsubmit(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    if (reading) {
      return
    }
    reading = true
    invalid = ''
    try {
      if (stale) {
        onrename()
      } else {
        const wanted = existing === undefined ? database : ''
        const variable = wanted === '' ? '' : DATABASE_KINDS[wanted].variable
        const settings = await settingsOf()
        if ([settings['secrets'], settings['env']].some((given) => isObject(given) && variable in given)) {
          throw new Error(`The database sets ${variable}. Remove your own value, or choose no database.`)
        }
        ondeploy(settings, wanted)
      }
    } catch (thrown) {
      invalid = reasonOf(thrown)
    }
    reading = false
  }
  export function forgetSecrets(): void {
    secrets = ''
  }
</script>

{#if plan !== null}
  <form class="form" onsubmit={(event) => void onsubmit(event)}>
    <Starts app={existing} />
    <div class="row">
      <label class="name">Name <input class="field" required pattern="[a-z0-9]([a-z0-9\-]*[a-z0-9])?" maxlength="63" bind:value={name} data-name /></label>
      {#if !compose}
        <label>Replicas <input class="field" type="number" min="1" max="1000" placeholder="default" bind:value={copies} /></label>
        <label>Port <input class="field" type="number" min="1" max="65535" placeholder="default" bind:value={port} /></label>
      {/if}
    </div>
    {#if !compose}
      <label>Variables, one per line <textarea class="field" rows="2" placeholder="LOG_LEVEL=info" autocapitalize="off" spellcheck="false" bind:value={env} data-env></textarea></label>
    {/if}
    <label>Secrets, one per line <textarea class="field" rows="2" placeholder="API_KEY=…" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={secrets} data-secrets></textarea></label>
    {#if !compose}
      <label>
        Volumes, one per line <textarea class="field" rows="1" placeholder="data:/data" autocapitalize="off" spellcheck="false" bind:value={volumes} data-volumes></textarea>
        <span class="muted small">Later deploys keep the variables, secrets and volumes.</span>
      </label>
    {/if}
    {#if existing === undefined}
      <label>
        Database
        <select class="field" bind:value={database} data-database>
          <option value="">None</option>
          {#each Object.entries(DATABASE_KINDS) as [value, { title }] (value)}<option {value}>{title}</option>{/each}
        </select>
        {#if database !== ''}<span class="muted small">The private app {name}-{database} starts first. Its URL is in the secret {DATABASE_KINDS[database].variable}.</span>{/if}
      </label>
    {/if}
    <div class="reach">
      <h3>Who can reach it</h3>
      {#if cluster === undefined}
        <p class="muted">{audience.error || 'Loading…'}</p>
      {:else}
        {#if reach !== undefined}
          <ReachChoice value={reach} {cluster} notPrivate={compose ? 'Remove the ports from the Compose file.' : ''} onchoose={(one) => (chosen = one)} onlimit={() => limiting.open()} />
        {/if}
        <Audiences entrances={reach === undefined ? entrances : entrancesAfter(entrances, reach)} none="The app gets no address. Apps that link to it can connect." />
      {/if}
    </div>
    <details class="fold" data-more>
      <summary>More settings</summary>
      <div class="more">
        {#each inGroups(table.value, more) as group (group.name)}
          <h3>{group.title}</h3>
          {#each group.settings as setting (setting.name)}
            <SettingField {setting} {compose} value={typed[setting.name] ?? ''} onedit={(value) => (typed[setting.name] = value)} />
          {/each}
        {:else}
          <p class="muted">{table.error || 'Loading…'}</p>
        {/each}
      </div>
    </details>
    {#if existing !== undefined}<p data-replaces>This replaces release {existing.release} of the existing app <strong>{name}</strong>.</p>{/if}
    {#if existing !== undefined && !stale}<Summary source={plan} />{/if}
    {#if downtime || cause === 'NEEDS_DOWNTIME'}
      <label class="check"><input type="checkbox" bind:checked={downtime} /> Allow downtime: stop the old replica first</label>
    {/if}
    {#if invalid !== ''}<p class="note bad" role="alert">{invalid}</p>{/if}
    <p><button class="button main">{stale ? `Check again as ${name}` : `Deploy ${name}`}</button></p>
  </form>
{/if}
<AudienceQuestion bind:this={limiting} />

<style>
  form {
    grid-column: 2;
    margin-top: var(--s2);
  }
  .row {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s3);
  }
  .row label {
    flex: 1 1 6rem;
    grid-template-columns: minmax(0, 1fr);
  }
  .row .name {
    flex: 3 1 14rem;
  }
  .reach {
    display: grid;
    gap: var(--s2);
  }
  .more {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(18rem, 100%), 1fr));
    gap: var(--s4) var(--s5);
    margin-top: var(--s2);
  }
  .more h3 {
    grid-column: 1 / -1;
    padding: var(--s2) 0;
    border-bottom: 1px solid var(--line);
  }
</style>
