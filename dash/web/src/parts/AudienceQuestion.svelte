<!-- AudienceQuestion - the dialog that limits the automatic ports of all apps to the LAN, or ends that limit. -->
<script lang="ts">
  import { ask, reasonOf } from '../lib/api'
  import { apps } from '../lib/apps.svelte'
  import { audience } from '../lib/audience.svelte'
  import Question from './Question.svelte'

  let question: Question
  let limits = $state(false)
  const affected = $derived(apps.all.filter((app) => app.followsCluster).map((app) => app.name))

  export function open(): void {
    limits = audience.value?.automatic_ports !== 'lan'
    question.open()
  }
  async function submit(): Promise<string> {
    const error = await ask('PUT', '/v1/audience', { automatic_ports: limits ? 'lan' : 'everyone' }).then(() => '', reasonOf)
    await audience.refresh()
    return error
  }
</script>

<Question bind:this={question} title={limits ? 'Limit automatic ports to the LAN?' : 'Open automatic ports to everyone?'} verb={limits ? 'Limit the ports' : 'Open the ports'} danger={!limits} {submit}>
  <p>
    The ports that the cluster assigns to apps and VMs then accept {limits ? 'only the LAN, unless you open an app to everyone' : 'everyone who can reach a node'}. Domains and published ports do not change.
  </p>
  {#if affected.length > 0}<p>These apps follow at once: {affected.join(', ')}.</p>{/if}
</Question>
