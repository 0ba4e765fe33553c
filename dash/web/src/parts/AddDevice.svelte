<!-- AddDevice creates a single-use code that takes this login to another device, or to another node's dashboard. -->
<script lang="ts">
  import { ask, get, number, reasonOf, text } from '../lib/api'
  import { isLocal } from '../lib/invite'
  import { live } from '../lib/live.svelte'
  import Command from './Command.svelte'

  interface Member {
    readonly name: string
    readonly state: string
    readonly http: string | null
  }

  let made = $state.raw<{ code: string; minutes: number; nodes: readonly Member[] } | null>(null)
  let error = $state('')

  /** A loopback address of another machine would send the code to the user's own computer. */
  function isOtherDashboard({ name, state, http }: Member): boolean {
    return name !== live.node.name && state === 'alive' && http !== null && /^https?:\/\//.test(http) && (!isLocal(http) || isLocal(location.origin))
  }

  async function create(): Promise<void> {
    error = ''
    made = null
    try {
      const { members } = await get<{ members: Member[] }>('/v1/members')
      const answer = await ask('POST', '/v1/sign-in-codes')
      made = { code: text(answer, 'code'), minutes: Math.floor(number(answer, 'expires_in_s') / 60), nodes: members.filter(isOtherDashboard) }
    } catch (thrown) {
      error = reasonOf(thrown)
    }
  }
</script>

<div class="device" aria-live="polite">
  <button class="button" data-add-device onclick={() => void create()}>{made === null ? 'Add a device' : 'Create another code'}</button>
  {#if error !== ''}<p class="note bad">{error}</p>{/if}
  {#if made !== null}
    <p class="small">
      Open this link on the other device, or paste it on any node's sign-in page. It works once, within {made.minutes} minutes. Whoever uses it is signed in as you.
    </p>
    <div data-device-link><Command text="{location.origin}/#device={made.code}" /></div>
    {#if made.nodes.length > 0}
      <p class="small">
        Or use it to sign in at another node, in case this one fails:
        {#each made.nodes as node, i (i)}{i > 0 ? ', ' : ''}<a href={new URL(`/#device=${made.code}`, node.http ?? '').href} target="_blank" rel="noreferrer" data-device-node={node.name}>{node.name}</a>{/each}
      </p>
    {/if}
  {/if}
</div>

<style>
  .device {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    margin-top: var(--s3);
  }
  button {
    justify-self: start;
  }
</style>
