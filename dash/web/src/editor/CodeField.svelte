<!-- CodeField - a field for the text of a file. It loads CodeMirror when it is first shown. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import type { HTMLAttributes } from 'svelte/elements'
  import type { LineError } from '../app/source'
  import type { CodeEditor } from './element'

  interface Props extends HTMLAttributes<HTMLElement> {
    /** The editor reads `path` and `original` once. */
    path: string
    original?: string | null
    text: string
    example?: string
    readonly: boolean
    errors: readonly LineError[]
    onedit: (text: string) => void
  }
  let { path, original = null, text, example = '', readonly, errors, onedit, ...rest }: Props = $props()

  let editor = $state.raw<CodeEditor>()
  const marks = $derived(JSON.stringify(errors))

  function open(element: HTMLElement): void {
    untrack(() => {
      editor = element as CodeEditor
      editor.open({ path, text, original, example })
    })
  }
  $effect(() => {
    if (editor !== undefined) {
      editor.value = text
    }
  })
  $effect(() => editor?.lock(readonly))
  $effect(() => editor?.mark(JSON.parse(marks) as LineError[]))
</script>

{#await import('./element')}
  <p class="box muted" role="status">Loading the editor…</p>
{:then}
  <code-editor class="box" {@attach open} oninput={() => editor !== undefined && editor.value !== text && onedit(editor.value)} {...rest}></code-editor>
{:catch}
  <p class="note bad" role="alert">The editor could not be loaded: the dashboard may have been updated. Reload the page.</p>
{/await}

<style>
  .box {
    display: block;
    isolation: isolate;
    min-height: 11rem;
    overflow: hidden;
    border: 1px solid var(--edge);
    border-radius: var(--r-control);
    font-size: var(--t-small);
  }
  p.box {
    padding: var(--s3);
  }
  .box:focus-within {
    outline: 2px solid var(--link);
    outline-offset: 1px;
  }
  @media (max-width: 760px) {
    .box {
      font-size: 16px; /* or an iPhone zooms in */
    }
  }
</style>
