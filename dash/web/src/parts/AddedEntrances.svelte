<!-- AddedEntrances - the ports, domains and links that a user has added to the apps of others. They outlast the user's access. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { addedBy } from '../app/audience'
  import { apps } from '../lib/apps.svelte'

  /** Without `only`, all apps count. */
  let { user, only }: { user: string; only?: readonly string[] } = $props()

  let current = $state(false)
  const found = $derived(apps.all.filter((app) => only?.includes(app.name) ?? true).flatMap((app) => addedBy(app.entrances, user).map((way) => ({ app: app.name, way }))))

  onMount(() => void apps.refresh().then(() => (current = true)))
</script>

{#if !current}
  <p class="muted small">Looking for ports and domains that {user} has added…</p>
{:else if apps.error !== '' || !apps.loaded}
  <p class="note warn">Ports and domains that {user} has added stay open, and could not be listed. {apps.error}</p>
{:else if found.length > 0}
  <div class="note warn" data-added>
    {user} has added these entrances, which stay open:
    <ul>{#each found as { app, way }, i (i)}<li><strong>{app}</strong>: {way}</li>{/each}</ul>
  </div>
{/if}
