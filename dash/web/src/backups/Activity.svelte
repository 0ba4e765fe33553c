<!-- Activity - the progress and the outcome of the last backup job that this browser has started. -->
<script lang="ts">
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import Steps from '../parts/Steps.svelte'
  import { activity } from './jobs.svelte'

  let panel: HTMLElement | undefined = $state()
  let cancelling: Question

  const outcome = $derived(activity.running ? 'running' : activity.error === '' ? 'done' : 'failed')

  /** Takes the focus, after a dialog that is closing has given it back. */
  export function show(): void {
    window.setTimeout(() => panel?.focus())
  }
</script>

{#if activity.texts !== null}
  <section class="panel" aria-label="The last job" tabindex="-1" bind:this={panel} data-job={outcome}>
    <div class="top">
      <Shape tone={outcome === 'running' ? 'busy' : outcome === 'done' ? 'ok' : 'bad'} />
      <p role="status">
        {#if outcome === 'running'}{activity.texts.doing}…
        {:else if outcome === 'done'}{activity.texts.done}
          {#if activity.texts.app !== undefined}<a href="/app/{activity.texts.app}" data-restored>Open {activity.texts.app}</a>{/if}
        {:else}{activity.texts.doing} did not complete. <strong>{activity.error}</strong>{/if}
      </p>
      {#if activity.running}<button type="button" class="button slim" onclick={() => cancelling.open()} data-cancel>Cancel…</button>{/if}
    </div>
    <Steps notices={activity.notices} state={outcome} error={activity.error} results />
  </section>
{/if}

<Question bind:this={cancelling} title="Interrupt the job?" verb="Interrupt the job" danger submit={() => activity.cancel()} onclose={show}>
  <p>Earlier backups stay intact. An app that is partly restored cannot start until you repeat its restore.</p>
</Question>

<style>
  section {
    display: grid;
    gap: var(--s2);
    margin-bottom: var(--s5);
    padding: var(--s4);
    overflow-wrap: anywhere;
  }
  .top {
    display: flex;
    align-items: start;
    gap: var(--s2);
  }
  .top > :global(svg) {
    flex: none;
    margin-top: 3px;
  }
  p {
    flex: 1;
  }
  strong {
    font-weight: 600;
  }
</style>
