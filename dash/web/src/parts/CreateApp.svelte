<!-- CreateApp - the button and the dialog for `flyrpc apps create`, so that an app has secrets and a database before its first deploy. -->
<script lang="ts">
  import { reasonOf } from '../lib/api'
  import { changeApp, failureOf } from '../lib/change'
  import { apps } from '../lib/apps.svelte'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import Act from './Act.svelte'
  import Question from './Question.svelte'

  let question: Question
  let name = $state('')

  async function create(): Promise<string> {
    const wanted = name
    const error = await changeApp('PUT', `/v1/apps/${wanted}`, undefined, () => undefined).then(failureOf, reasonOf)
    if (error === '') {
      await apps.refresh()
      route.go(`/app/${wanted}`)
    }
    return error
  }
</script>

<Act denied={denial(live.who, 'run')} onpress={() => ((name = ''), question.open())} data-create>Create an app…</Act>

<Question bind:this={question} title="Create an app" verb="Create the app" submit={create}>
  <label>
    Name
    <input class="field" required maxlength="63" pattern="[a-z0-9]([a-z0-9\-]*[a-z0-9])?" title="Lower-case letters, digits and hyphens" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={name} data-name />
  </label>
  <p class="muted small">The app runs nothing until you deploy it. Before that, you can add variables, secrets, a database and collaborators.</p>
</Question>
