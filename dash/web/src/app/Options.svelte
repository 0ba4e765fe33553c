<!-- Options - every setting that `flyrpc apps set` takes, by group. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { Resource } from '../lib/resource.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import SettingField from '../parts/SettingField.svelte'
  import type { Page } from './page.svelte'
  import { appSettings, changeOf, currentOf, helpOf, inGroups, useOf, type Setting, type SettingTable } from './settings'

  let { page }: { page: Page } = $props()

  interface Row {
    readonly setting: Setting
    readonly value: string | null
  }

  const table = new Resource<SettingTable>(() => '/v1/app-settings')
  const compose = $derived(page.config.value?.compose ?? false)
  const names = $derived(page.detail?.processes.map((one) => one.name) ?? [])
  let wanted = $state('')
  const process = $derived(names.includes(wanted) ? wanted : (names[0] ?? ''))
  const groups = $derived(inGroups(table.value, appSettings(table.value?.settings ?? [], compose, page.database !== null)))
  let question: Question
  let edited = $state.raw<Row | null>(null)
  let typed = $state('')
  const removable = $derived(edited !== null && (edited.setting.name === 'link' || useOf(edited.setting, compose).not_in_unset === null))

  onMount(() => void table.refresh())

  function ask(row: Row): void {
    edited = row
    typed = row.value ?? ''
    question.open()
  }
  async function submit(more: object): Promise<string> {
    const change = edited === null ? null : changeOf(edited.setting, edited.value, typed)
    const where = compose && edited?.setting.of_process ? { process } : {}
    return change === null ? '' : page.change('Changing the settings…', 'POST', `${page.path}/settings`, { ...change, ...where, ...more })
  }
</script>

<section class="sect" aria-labelledby="options-title" data-list="options">
  <div class="bar">
    <h2 id="options-title">Options</h2>
    <span class="muted small">later deploys keep them</span>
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
            {#each group.settings as setting (setting.name)}
              {@const value = currentOf(setting, page.detail, page.config.value, process)}
              {@const verb = value === '' ? 'Set' : 'Change'}
              <li data-option={setting.name}>
                <span title={helpOf(setting)} data-label>{setting.label}</span>
                {#if value}<code>{value}</code>{:else}<span class="muted small">{value === null ? 'hidden: it contains a secret' : 'files or default'}</span>{/if}
                <div class="acts"><Act class="slim" denied={page.blocked('change')} onpress={() => ask({ setting, value })} aria-label="{verb} {setting.label}" data-edit>{verb}…</Act></div>
              </li>
            {/each}
          </ul>
        </div>
      {/each}
    </div>
  {/if}
</section>

<Question bind:this={question} cause={page.cause} title="Change a setting of {compose && edited?.setting.of_process ? process : page.name}" verb="Save and deploy" {submit}>
  {#if edited !== null}
    <SettingField setting={edited.setting} {compose} value={typed} required={!removable || edited.value === null} onedit={(value) => (typed = value)} />
    {#if removable && edited.value && edited.setting.type !== 'flag'}<p class="muted small">An empty field removes the setting.</p>{/if}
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
    grid-template-columns: minmax(0, 5fr) minmax(0, 4fr) 5.5rem;
    align-items: center;
    gap: var(--s2);
    padding: 6px 0;
  }
  .acts {
    justify-content: end;
  }
  code {
    white-space: pre-wrap;
  }
</style>
