<!-- Options - every setting that `flyrpc apps set` takes: those that the app has, and then the others. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { Resource } from '../lib/resource.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import SettingField from '../parts/SettingField.svelte'
  import type { Page } from './page.svelte'
  import { appSettings, changeOf, currentOf, helpOf, titleOf, useOf, type Setting } from './settings'

  let { page }: { page: Page } = $props()

  interface Row {
    readonly setting: Setting
    readonly value: string | null
  }

  const table = new Resource<{ readonly settings: readonly Setting[] }>(() => '/v1/app-settings')
  const compose = $derived(page.config.value?.compose ?? false)
  const names = $derived(page.detail?.processes.map((one) => one.name) ?? [])
  let wanted = $state('')
  const process = $derived(names.includes(wanted) ? wanted : (names[0] ?? ''))
  const rows = $derived.by((): Row[] => {
    const [detail, config] = [page.detail, page.config.value]
    return detail === null || config === null ? [] : appSettings(table.value?.settings ?? [], compose).map((setting) => ({ setting, value: currentOf(setting, detail, config, process) }))
  })
  const others = $derived(rows.filter((row) => row.value === ''))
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

{#snippet item(row: Row)}
  <li data-option={row.setting.name}>
    <div class="what"><strong>{titleOf(row.setting)}</strong><span class="muted small">{helpOf(row.setting)}</span></div>
    {#if row.value !== ''}<code class="value" class:muted={row.value === null}>{row.value ?? 'hidden: it contains a secret'}</code>{/if}
    <div class="acts">
      <Act class="slim" denied={page.blocked('change')} onpress={() => ask(row)} aria-label="{row.value === '' ? 'Set' : 'Change'} {titleOf(row.setting)}" data-edit>{row.value === '' ? 'Set…' : 'Change…'}</Act>
    </div>
  </li>
{/snippet}

<section class="sect" aria-labelledby="options-title" data-list="options">
  <div class="bar">
    <h2 id="options-title">Settings</h2>
    <span class="muted small">later deploys keep them</span>
    {#if compose && names.length > 1}
      <select class="field end" aria-label="Service" value={process} onchange={({ currentTarget }) => (wanted = currentTarget.value)} data-service>
        {#each names as name (name)}<option value={name}>Service {name}</option>{/each}
      </select>
    {/if}
  </div>
  <ul class="items">
    {#each rows.filter((row) => row.value !== '') as row (row.setting.name)}{@render item(row)}{:else}
      <li class="muted">{page.denied('run') || page.config.error || table.error || 'Loading…'}</li>
    {/each}
  </ul>
  {#if others.length > 0}
    <details class="fold" data-others>
      <summary>{others.length} more settings, which the app's files or the defaults decide</summary>
      <ul class="items">{#each others as row (row.setting.name)}{@render item(row)}{/each}</ul>
    </details>
  {/if}
</section>

<Question bind:this={question} title="Change a setting of {compose && edited?.setting.of_process ? process : page.name}" verb="Save and deploy" {submit}>
  {#if edited !== null}
    <SettingField setting={edited.setting} {compose} value={typed} required={!removable || edited.value === null} onedit={(value) => (typed = value)} />
    {#if removable && edited.value && edited.setting.type !== 'flag'}<p class="muted small">An empty field removes the setting.</p>{/if}
  {/if}
</Question>

<style>
  .value {
    max-width: 40%;
    padding-top: 5px;
    white-space: pre-wrap;
  }
  @media (max-width: 760px) {
    li[data-option] {
      align-items: baseline;
      row-gap: var(--s1);
    }
    li > .what {
      display: contents;
    }
    strong {
      flex: 1;
    }
    .what > span {
      order: 1;
      flex-basis: 100%;
    }
  }
</style>
