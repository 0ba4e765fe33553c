<!-- Life - what a VM went through, newest first. -->
<script lang="ts">
  import type { Step } from '../lib/life'
  import { clockMs, plural, stamp } from '../lib/format'
  import Shape from './Shape.svelte'

  interface Props {
    steps: readonly Step[]
  }
  let { steps }: Props = $props()

  let most = $state(12)
  const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' })
</script>

<ol data-life>
  {#each steps.slice(0, most) as step, i (steps.length - i)}
    <li>
      <time class="muted numbers" datetime={stamp(step.timeMs)}>{day.format(step.timeMs)}, {clockMs(step.timeMs).slice(0, 8)}</time>
      <Shape tone={step.tone} />
      <span>{step.words}</span>
    </li>
  {/each}
</ol>
{#if steps.length > most}
  <button class="button slim" onclick={() => (most = Infinity)}>Show {plural(steps.length - most, 'earlier event')}</button>
{/if}

<style>
  li {
    display: grid;
    grid-template-columns: 8rem auto minmax(0, 1fr);
    align-items: center;
    gap: var(--s2);
    padding: 7px 0;
    border-bottom: 1px solid var(--line-soft);
    overflow-wrap: anywhere;
  }
  button {
    margin-top: var(--s3);
  }
</style>
