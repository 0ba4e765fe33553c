<!-- Steps - the progress of a long operation: its latest steps while it runs, its warnings, and its output if it fails. -->
<script lang="ts">
  import { progressOf } from '../lib/progress'

  interface Props {
    said: readonly string[]
    state: 'running' | 'done' | 'failed'
    /** The error that the page shows beside the steps. */
    error?: string
    /** The notes are results, so they stay after a success. */
    results?: boolean
  }
  let { said, state, error = '', results = false }: Props = $props()

  const STEPS = 4
  const OUTPUT = 20
  const { steps, warnings, notes } = $derived(progressOf(said))
  const output = $derived(notes.filter((line) => !error.includes(line)).slice(-OUTPUT))
</script>

<div class="small" data-steps={state}>
  {#if state === 'running'}
    <progress aria-label="Progress"></progress>
    <ol>
      {#each steps.slice(-STEPS) as step, i (i)}
        {@const current = i === Math.min(steps.length, STEPS) - 1}
        <li class:muted={!current}><span aria-hidden="true">{current ? '›' : '✓'}</span>{step}</li>
      {/each}
    </ol>
  {/if}
  {#each warnings as warning, i (i)}<p class="note warn">{warning}</p>{/each}
  {#if state === 'done' && results}
    {#each notes as note, i (i)}<p class="muted">{note}</p>{/each}
  {:else if state !== 'done' && output.length > 0}
    <details class="fold" open={state === 'failed'}><summary>Details</summary><pre class="muted" data-said>{output.join('\n')}</pre></details>
  {/if}
</div>

<style>
  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    overflow-wrap: anywhere;
    white-space: normal;
  }
  div:not(:has(*)) {
    display: none;
  }
  li {
    display: grid;
    grid-template-columns: 1.25rem minmax(0, 1fr);
  }
  pre {
    font-family: var(--mono);
    font-size: var(--t-tiny);
    white-space: pre-wrap;
  }
</style>
