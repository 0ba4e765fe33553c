<!-- Audiences - who can connect to an app, and through what. -->
<script lang="ts">
  import { waysIn } from '../app/audience'
  import type { Entrance } from '../app/types'

  let { entrances, none = 'The app has no address, and no app links to it.' }: { entrances: readonly Entrance[]; none?: string } = $props()
</script>

<dl class="facts" data-audiences>
  {#each waysIn(entrances) as { audience, who, ways } (audience)}
    <div data-audience={audience}><dt>{who}</dt><dd>{ways.join(', ')}</dd></div>
  {:else}
    <div data-audience="nobody"><dt>Nobody</dt><dd>{none}</dd></div>
  {/each}
</dl>
