<!-- Section - the state of the backups among the settings, and the way to their page. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { Resource } from '../lib/resource.svelte'
  import State from './State.svelte'
  import type { Status } from './types'

  const status = new Resource<Status>(() => '/v1/backups')

  onMount(() => status.watch(5000))
</script>

<section class="sect" aria-labelledby="backups-title">
  <div class="bar">
    <h2 id="backups-title">Backups</h2>
    <span class="acts end"><a class="button slim" href="/backups" data-open-backups>{status.value?.enabled === false ? 'Set up backups' : 'Back up and restore'}</a></span>
  </div>
  <State {status} />
</section>
