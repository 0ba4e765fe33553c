<!-- Audiences - each way into an app, and who can use it. -->
<script lang="ts">
  import type { Entrance } from '../app/types'

  let { entrances }: { entrances: readonly Entrance[] } = $props()

  const WHO = { machine: "only an edge's own machine", lan: 'only the LAN', everyone: 'everyone', users: "all users' apps", app: 'one app', nobody: 'nobody' } as const
  const WAYS = { both: 'each reaches the other', in: 'it reaches this app', out: 'this app reaches it', none: 'it leads nowhere now' } as const

  function describe(one: Entrance): string {
    const author = one.added_by ? `, added by ${one.added_by}` : ''
    if (one.direction === undefined) {
      return `${one.kind.replace('_', ' ')}${one.process === null ? '' : ` of ${one.process}`}, open to ${WHO[one.audience]}${author}`
    }
    const relation = one.kind === 'network' ? 'network with' : one.own_link ? 'link to' : 'link from'
    return `${relation} ${one.owner ? `${one.owner}'s` : one.from_vm ? 'a' : 'another'} ${one.from_vm ? 'VM' : 'app'}: ${WAYS[one.direction]}${author}`
  }
</script>

<ul class="items" data-audiences>
  {#each entrances as one, i (i)}
    <li data-audience={one.audience}>
      <div class="what">
        <strong>{one.address ?? one.kind.replace('_', ' ')}</strong>
        <span class="muted small">{describe(one)}</span>
      </div>
    </li>
  {/each}
</ul>
