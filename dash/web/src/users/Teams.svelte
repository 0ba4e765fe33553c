<!-- Teams - the teams that machines or users have. An admin changes their members here. -->
<script lang="ts">
  import { ask } from '../lib/api'
  import { plural } from '../lib/format'
  import { refusalText } from '../lib/refusal'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import type { Team } from './types'

  interface Props {
    teams: readonly Team[]
    /** The names that the dialog offers. */
    users: readonly string[]
    onchanged: () => Promise<void>
  }
  let { teams, users, onchanged }: Props = $props()

  let question: Question
  let name = $state('')
  /** As the admin has seen them, so that saving undoes no other admin's change. */
  let members = $state.raw<readonly string[]>([])
  let offered = $state.raw<readonly string[]>([])
  let ticked = $state<string[]>([])
  let others = $state('')

  const wanted = $derived([...new Set([...ticked, ...others.split(/[\s,;]+/).filter((one) => one !== '')])])
  const leaving = $derived(members.filter((one) => !wanted.includes(one)))

  function open(team: Team): void {
    name = team.name
    members = team.members
    offered = [...new Set([...team.members, ...(team.machines > 0 ? users : [])])].sort()
    ticked = [...team.members]
    others = ''
    question.open()
  }

  /** If the second step is refused, a repetition omits the first. */
  async function change(): Promise<void> {
    const path = `/v1/teams/${encodeURIComponent(name)}`
    const [joining, gone] = [wanted.filter((one) => !members.includes(one)), leaving]
    if (gone.length > 0) {
      await ask('POST', `${path}/remove`, { users: gone })
      members = members.filter((one) => !gone.includes(one))
    }
    if (joining.length > 0) {
      await ask('POST', `${path}/add`, { users: joining })
    }
  }

  async function save(): Promise<string> {
    const failure = await change().then(() => '', refusalText)
    await onchanged()
    return failure
  }
</script>

<section class="sect" aria-labelledby="teams-title">
  <div class="bar"><h2 id="teams-title">Teams</h2><span class="muted small">a machine with teams serves only their members</span></div>
  <ul class="items">
    {#each teams as team (team.name)}
      <li data-team={team.name}>
        <div class="what members">
          <span><strong>{team.name}</strong> <span class="muted small">{plural(team.machines, 'machine')}</span></span>
          <span class={['small', { muted: team.members.length === 0 }]}>{team.members.join(', ') || 'No members'}</span>
        </div>
        <div class="acts"><Act class="slim" denied="" onpress={() => open(team)} aria-label="Edit the team {team.name}">Edit…</Act></div>
      </li>
    {:else}
      <li class="muted"><span>No machine has a team. To make one, name it in the column <code>teams</code> of the <a class="plain" href="/machines">machines file</a>.</span></li>
    {/each}
  </ul>
</section>

<Question bind:this={question} title="The team {name}" verb="Save the members" submit={save}>
  {#if offered.length > 0}
    <div class="names" role="group" aria-label="Members">
      {#each offered as user (user)}<label class="check"><input type="checkbox" value={user} bind:checked={() => ticked.includes(user), (on) => (ticked = on ? [...ticked, user] : ticked.filter((one) => one !== user))} /> {user}</label>{/each}
    </div>
  {/if}
  <label>
    Further names
    <input class="field" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={others} />
    <span class="muted small">For users who have no token yet. Separate them by spaces or commas.</span>
  </label>
  {#if leaving.length > 0}<p class="note warn">The reservations and bookings of {leaving.join(', ')} stay, also on this team's machines.</p>{/if}
</Question>

<style>
  .members {
    overflow-wrap: anywhere;
  }
  .plain {
    text-decoration: underline;
  }
  .names {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(9rem, 1fr));
    gap: var(--s2);
    max-height: 16rem;
    padding: 3px;
    overflow-y: auto;
  }
</style>
