<!-- SettingField - the field for one row of the table of settings. -->
<script lang="ts">
  import { hasLines, helpOf, useOf, type Setting } from '../app/settings'

  interface Props {
    setting: Setting
    compose: boolean
    value: string
    required?: boolean
    onedit: (value: string) => void
  }
  let { setting, compose, value, required = false, onedit }: Props = $props()

  const usual = $derived(useOf(setting, compose).default)
  const common = $derived({
    required,
    'data-setting': setting.name,
    oninput: ({ currentTarget }: { currentTarget: { value: string } }) => onedit(currentTarget.value),
  })
  const typing = $derived({ placeholder: usual ?? (setting.example === null ? '' : `such as ${setting.example}`), autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const)
</script>

{#if setting.type === 'flag'}
  <label class="check">
    <input type="checkbox" checked={value !== ''} onchange={({ currentTarget }) => onedit(currentTarget.checked ? 'on' : '')} data-setting={setting.name} />
    <span>{setting.label}<br /><span class="muted small">{helpOf(setting)}</span></span>
  </label>
{:else}
  <label class="typed">
    {setting.label}
    {#if setting.type === 'choice'}
      <select class="field" {value} {...common}>
        <option value="">Not set</option>
        {#each setting.value_name?.split('|') ?? [] as choice (choice)}<option value={choice}>{choice}</option>{/each}
      </select>
    {:else if hasLines(setting)}
      <textarea class="field mono" rows="2" {value} {...common} {...typing}></textarea>
    {:else}
      <input class="field" type={setting.type === 'number' ? 'number' : 'text'} min={setting.type === 'number' ? 1 : undefined} max={setting.max} {value} {...common} {...typing} />
    {/if}
    <span class="muted small">{helpOf(setting)}{!hasLines(setting) ? '' : setting.type === 'words' ? ' One argument per line.' : ' One per line.'}</span>
  </label>
{/if}

<style>
  .typed {
    align-content: start;
  }
</style>
