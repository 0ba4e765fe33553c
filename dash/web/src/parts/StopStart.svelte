<!-- StopStart - the button that starts a stopped app, or stops a running app after a confirmation. -->
<script lang="ts">
  import type { App } from '../lib/apps'
  import Act from './Act.svelte'
  import Question from './Question.svelte'

  interface Props {
    app: App
    /** Why the button is unavailable. */
    denied: string
    slim?: boolean
    onchange: (action: 'stop' | 'start') => void
  }
  let { app, denied, slim = false, onchange }: Props = $props()

  const verb = $derived(app.stopped ? 'Start' : 'Stop')
  let question: Question

  function stop(): Promise<string> {
    onchange('stop')
    return Promise.resolve('')
  }
</script>

<Act class={{ slim }} {denied} aria-label="{verb} {app.name}" data-action={verb.toLowerCase()} onpress={() => (app.stopped ? onchange('start') : question.open())}>
  {app.stopped ? 'Start' : 'Stop…'}
</Act>
<Question bind:this={question} title="Stop {app.name}?" verb="Stop {app.name}" danger submit={stop}>
  <p>All replicas stop until you start the app again. Releases, settings and volumes are kept.</p>
  {#if app.databaseUsers.length > 0}<p class="note warn" data-users>This database is used by {app.databaseUsers.join(', ')}, which cannot reach it meanwhile.</p>{/if}
</Question>
