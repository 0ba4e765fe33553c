<!-- Audiences - each way into an app, and who can use it. -->
<script lang="ts">
  import type { Entrance } from '../app/types'

  let { entrances }: { entrances: readonly Entrance[] } = $props()

  const WHO = { machine: "only an edge's own machine", lan: 'only the LAN', everyone: 'everyone' } as const
</script>

<ul class="items" data-audiences>
  {#each entrances as one, i (i)}
    <li data-audience={one.audience}>
      <div class="what">
        <strong>{one.address ?? one.kind.replace('_', ' ')}</strong>
        <span class="muted small">{one.kind.replace('_', ' ')}{one.process === null ? '' : ` of ${one.process}`}, open to {WHO[one.audience]}</span>
      </div>
    </li>
  {/each}
</ul>
