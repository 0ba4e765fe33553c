<!-- Options - every setting that the app keeps, by group, with the value in effect and its source. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { Resource } from '../lib/resource.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import SettingField from '../parts/SettingField.svelte'
  import { settled } from './lines.svelte'
  import type { Page } from './page.svelte'
  import { appSettings, changeOf, currentOf, helpOf, shownGroups, useOf, type Setting, type SettingTable } from './settings'
  import type { Effective } from './types'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  interface Row {
    readonly setting: Setting
    /** What the field starts with. */
    readonly value: string | null
    readonly effective: Effective | undefined
  }

  const table = new Resource<SettingTable>(() => '/v1/app-settings')
  const compose = $derived(page.config.value?.compose ?? false)
  const names = $derived(page.detail?.processes.map((one) => one.name) ?? [])
  let wanted = $state('')
  const process = $derived(names.includes(wanted) ? wanted : (names[0] ?? ''))
  const config = $derived(page.config.value?.processes.find((one) => one.name === process))
  const editable = $derived(appSettings(table.value?.settings ?? [], compose, page.database !== null))
  const groups = $derived(shownGroups(table.value, editable, config?.settings ?? [], page.database !== null))
  let question: Question
  let edited = $state.raw<Row | null>(null)
  let typed = $state('')
  const removable = $derived(edited !== null && (edited.setting.name === 'link' || useOf(edited.setting, compose).not_in_unset === null))

  onMount(() => void table.refresh())

  const sourceOf = ({ source }: Effective): string => (source === 'file' && config?.image ? 'file or image' : (source ?? 'source not recorded'))
  function ask(row: Row): void {
    edited = row
    typed = row.value ?? ''
    question.open()
  }
  async function submit(more: object): Promise<string> {
    const change = edited === null ? null : changeOf(edited.setting, edited.value, typed)
    const where = compose && edited?.setting.of_process ? { process } : {}
    return change === null ? '' : page.change('Changing the settings…', 'POST', `${page.path}/settings`, { ...(await settled(change)), ...where, ...more })
  }
</script>

<section class="sect" aria-labelledby="options-title" data-list="options">
  <div class="bar">
    <h2 id="options-title">Options</h2>
    <span class="muted small">the values in effect, and where they come from</span>
    {#if compose && names.length > 1}
      <select class="field end" aria-label="Service" value={process} onchange={({ currentTarget }) => (wanted = currentTarget.value)} data-service>
        {#each names as name (name)}<option value={name}>Service {name}</option>{/each}
      </select>
    {/if}
  </div>
  {#if page.detail === null || page.config.value === null || table.value === null}
    <p class="muted">{page.denied('run') || page.config.error || table.error || 'Loading…'}</p>
  {:else}
    <div class="groups">
      {#each groups as group (group.name)}
        <div class="group" data-group={group.name}>
          <h3>{group.title}</h3>
          <ul class="items">
            {#each group.rows as { name, setting, effective } (name)}
              <li data-option={name}>
                <span title={setting && helpOf(setting)} data-label>{setting?.label ?? name}</span>
                <span class="value">
                  {#if effective !== undefined}
                    {#if effective.value === null}<span class="muted small">hidden: it contains a secret</span>{:else}<code class={{ chosen: effective.source !== 'default' }}>{effective.value}</code>{/if}
                    <span class="muted small" data-source={effective.source}>{sourceOf(effective)}</span>
                  {/if}
                </span>
                {#if setting !== undefined && editable.includes(setting)}
                  {const value = $derived(currentOf(setting, page.detail, page.config.value, process))}
                  <div class="acts"><Act class="slim" denied={page.blocked('change')} onpress={() => ask({ setting, value, effective })} aria-label="Change {setting.label}" data-edit>Change…</Act></div>
                {/if}
              </li>
            {/each}
          </ul>
        </div>
      {/each}
    </div>
  {/if}
</section>

<Question bind:this={question} cause={page.cause} title="Change a setting of {compose && edited?.setting.of_process ? process : page.name}" verb="Save and deploy" {submit}>
  <Starts app={page.app} />
  {#if edited !== null}
    <SettingField setting={edited.setting} {compose} value={typed} required={!removable || edited.value === null} onedit={(value) => (typed = value)} />
    {#if removable && edited.value && edited.setting.type !== 'flag'}<p class="muted small">An empty field removes the option.</p>{/if}
    {#if edited.effective?.value && edited.value === ''}
      <p class="muted small">
        In effect: <code>{edited.effective.value}</code> ({sourceOf(edited.effective)}).
        {edited.setting.type === 'flag' && edited.effective.source === 'file' ? "To turn it off, change the app's files." : 'An option overrides that, also in later deploys.'}
      </p>
    {/if}
  {/if}
</Question>

<style>
  .groups {
    columns: 24rem 2;
    column-gap: var(--s7);
  }
  .group {
    padding: var(--s3) 0;
    break-inside: avoid;
  }
  h3 {
    padding-bottom: var(--s2);
  }
  .items > li {
    display: grid;
    grid-template-columns: minmax(0, 2fr) minmax(0, 3fr) 5.5rem;
    align-items: center;
    gap: var(--s2);
    padding: 6px 0;
  }
  .acts {
    justify-content: end;
  }
  .value {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    justify-content: space-between;
    gap: 0 var(--s2);
  }
  .chosen {
    font-weight: 700;
  }
  @media (max-width: 760px) {
    .value {
      flex-direction: column;
    }
  }
  code {
    overflow-wrap: anywhere;
    white-space: pre-wrap;
  }
</style>
