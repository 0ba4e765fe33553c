<!-- Command - a line for a terminal, and the button that copies it. -->
<script lang="ts">
  interface Props {
    text: string
  }
  let { text }: Props = $props()

  let line: HTMLElement
  let last = $state({ text: '', says: 'Copy' })
  const says = $derived(last.text === text ? last.says : 'Copy')

  async function copy(): Promise<void> {
    window.getSelection()?.selectAllChildren(line)
    try {
      await navigator.clipboard.writeText(text)
      last = { text, says: 'Copied' }
    } catch {
      // a browser gives no clipboard to a page over plain http, but what is selected can be copied by hand
      last = { text, says: 'Selected' }
    }
  }
</script>

<div class="mono small">
  <code bind:this={line}>{text}</code>
  <button type="button" class="button slim" onclick={() => void copy()} aria-label="{says}: {text}">{says}</button>
</div>

<style>
  div {
    display: flex;
    align-items: center;
    gap: var(--s2);
    min-height: 40px;
    padding: 4px 4px 4px var(--s3);
    border-radius: var(--r-control);
    background: var(--raised);
  }
  code {
    flex: 1;
    min-width: 0;
    color: var(--text);
    overflow-wrap: anywhere;
  }
  button {
    border-color: transparent;
    color: var(--link);
    font-family: var(--sans);
  }
</style>
