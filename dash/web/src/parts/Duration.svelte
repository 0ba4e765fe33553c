<!-- Duration - a field for a time from now, such as "2h", with buttons for the usual ones. -->
<script lang="ts">
  interface Props {
    title: string
    value: string
    /** An empty field means no end. */
    optional?: boolean
  }
  let { title, value = $bindable(), optional = false }: Props = $props()

  const USUAL = ['1h', '4h', '8h', '1d', '7d']
</script>

<div>
  <label>{title}<input class="field" required={!optional} placeholder={optional ? 'no end' : 'e.g. 90m'} autocomplete="off" autocapitalize="off" bind:value /></label>
  {#each USUAL as one (one)}
    <button type="button" class="button slim" aria-pressed={value === one} onclick={() => (value = one)}>{one}</button>
  {/each}
</div>

<style>
  div {
    display: flex;
    flex-wrap: wrap;
    align-items: end;
    gap: var(--s1);
  }
  label {
    display: grid;
    flex: 1 1 5rem;
    gap: var(--s1);
    min-width: 0;
    margin-right: var(--s1);
    grid-template-columns: minmax(0, 1fr);
    white-space: nowrap;
  }
  input {
    width: 100%;
  }
  .button.slim {
    min-height: var(--control);
    border-color: var(--line);
  }
  .button[aria-pressed='true'] {
    border-color: var(--link);
    background: var(--press-wash);
  }
</style>
