<!-- Steps - the progress of a long operation: its latest steps while it runs, its warnings, and its output if it fails. -->
<script lang="ts">
  import { buttonOf } from '../lib/actions'
  import { bytes } from '../lib/format'
  import { progressOf, type Notice } from '../lib/progress'

  interface Props {
    notices: readonly Notice[]
    state: 'running' | 'done' | 'failed'
    /** The error that the page shows beside the steps. */
    error?: string
    /** The details are results, so they stay after a success. */
    results?: boolean
  }
  let { notices, state, error = '', results = false }: Props = $props()

  const STEPS = 4
  const OUTPUT = 20
  const { steps, warnings, details } = $derived(progressOf(notices))
  const current = $derived(steps.at(-1))
  const output = $derived(details.filter((one) => one.action === null && !error.includes(one.text)).map((one) => one.text).slice(-OUTPUT))
</script>

<!-- A link opens another tab while the user may still need the form around these steps. -->
{#snippet remark({ level, text, action }: Notice)}
  {const button = $derived(buttonOf(action))}
  <p class={level === 'warning' ? 'note warn' : level === 'note' ? 'note' : 'muted'}>{text}{#if button !== null}: <a href={button.href} target={state === 'done' ? undefined : '_blank'}>{button.act}</a>{/if}</p>
{/snippet}

<div class="small" data-steps={state}>
  {#if state === 'running'}
    {#if current !== undefined && current.done_bytes < current.total_bytes}
      <progress aria-label="Progress" value={current.done_bytes} max={current.total_bytes}></progress>
    {:else}
      <progress aria-label="Progress"></progress>
    {/if}
    <ol>
      {#each steps.slice(-STEPS) as step, i (i)}
        <li class={{ muted: step !== current }}><span aria-hidden="true">{step === current ? '›' : '✓'}</span>{step.text}{step.done_bytes > 0 ? `: ${bytes(step.done_bytes)}` : ''}</li>
      {/each}
    </ol>
  {/if}
  {#each warnings as one, i (i)}{@render remark(one)}{/each}
  {#if state === 'done' && results}
    {#each details as one, i (i)}{@render remark(one)}{/each}
  {:else if state !== 'done'}
    {#if output.length > 0}
      <details class="fold" open={state === 'failed'}><summary>Details</summary><pre class="muted" data-said>{output.join('\n')}</pre></details>
    {/if}
    {#each details.filter((one) => one.action !== null) as one, i (i)}{@render remark(one)}{/each}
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
