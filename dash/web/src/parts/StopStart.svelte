<!-- StopStart - the button that starts a stopped app, or stops a running app after a confirmation. -->
<script lang="ts">
  import type { App } from '../lib/apps'

  interface Props {
    app: App
    busy: boolean
    slim?: boolean
    onchange: (action: 'stop' | 'start') => void
  }
  let { app, busy, slim = false, onchange }: Props = $props()

  const id = $props.id()
  const verb = $derived(app.stopped ? 'Start' : 'Stop')
  let question: HTMLDialogElement
</script>

<button
  class="button"
  class:slim
  disabled={busy || app.rollout !== 0}
  aria-label="{verb} {app.name}"
  data-action={verb.toLowerCase()}
  onclick={() => (app.stopped ? onchange('start') : question.showModal())}>{app.stopped ? 'Start' : 'Stop…'}</button
>
<dialog bind:this={question} aria-labelledby={id}>
  <form method="dialog" onsubmit={() => onchange('stop')}>
    <h2 {id}>Stop {app.name}?</h2>
    <p>All replicas stop until you start the app again. Releases, settings and volumes are kept.</p>
    <div class="buttons">
      <button type="button" class="button" onclick={() => question.close()}>Cancel</button>
      <button class="button danger solid">Stop {app.name}</button>
    </div>
  </form>
</dialog>

<style>
  dialog {
    text-align: left;
    white-space: normal;
  }
  p {
    margin-top: var(--s4);
  }
  .buttons {
    display: flex;
    justify-content: flex-end;
    gap: var(--s2);
    margin-top: var(--s5);
  }
</style>
