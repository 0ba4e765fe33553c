<!-- Destroy - the button that destroys an app, and its question, which names the apps that depend on it. -->
<script lang="ts">
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import type { Page } from './page.svelte'

  let { page }: { page: Page } = $props()

  const { name, app } = $derived(page)
  const users = $derived([...new Set((app?.entrances ?? []).filter((one) => one.kind === 'link' && one.own_link === false).map((one) => one.address))])
  let question: Question
  let withDatabases = $state(false)
  let purge = $state(false)
</script>

<section class="sect" aria-labelledby="destroy-title">
  <div class="bar"><h2 id="destroy-title">Destroy the app</h2></div>
  <ul class="items">
    <li>
      <div class="what muted">{app?.pending ? 'Its variables and secrets go to the trash.' : 'All replicas end, and the app goes to the trash.'} Its volumes stay.</div>
      <div class="acts"><Act class="slim danger" denied={page.denied('destroy')} onpress={() => ((withDatabases = purge = false), question.open())} data-destroy>Destroy {name}…</Act></div>
    </li>
  </ul>
</section>

<Question bind:this={question} title="Destroy {name}?" verb="Destroy {name}" danger submit={() => page.change(`Destroying ${name}…`, 'DELETE', page.path, withDatabases || purge ? { with_databases: withDatabases, purge } : undefined)}>
  <p>{app?.pending ? "The app's variables and secrets" : 'This destroys all replicas. The last release and its secrets'} {purge ? 'are deleted at once, and cannot be restored' : 'stay in the trash for up to seven days, and are then deleted'}. Volumes are kept.</p>
  {#if users.length > 0}<p class="note warn" data-users>These link to {name}, and can then no longer reach it: {users.join(', ')}</p>{/if}
  {#if app !== null && app.databases.length > 0}
    <label class="check"><input type="checkbox" bind:checked={withDatabases} data-with-databases /> Also destroy its own databases, unless another app uses them: {app.databases.join(', ')}</label>
  {/if}
  {#if app !== null && app.sharedDatabases.length > 0}<p class="muted small">These databases stay, because other apps use them too: {app.sharedDatabases.join(', ')}</p>{/if}
  <label class="check"><input type="checkbox" bind:checked={purge} data-purge /> Purge: delete it at once, and keep nothing in the trash</label>
</Question>
