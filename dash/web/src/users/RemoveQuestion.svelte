<!-- RemoveQuestion - removes a user, or reviews a removed one. It first shows everything that the user has. -->
<script lang="ts">
  import { ask, destroyVm, get, reasonOf } from '../lib/api'
  import { changeApp, failureOf } from '../lib/change'
  import { plural } from '../lib/format'
  import { isAllocated, type Holdings } from '../lib/holdings'
  import { refusalText } from '../lib/refusal'
  import AddedEntrances from '../parts/AddedEntrances.svelte'
  import HoldingList from '../parts/HoldingList.svelte'
  import Question from '../parts/Question.svelte'
  import { isRemoved, type User } from './types'

  /** `onremoved` reads the users again, and returns the one of this name. */
  let { onremoved, onclose }: { onremoved: (name: string) => Promise<User | undefined>; onclose: () => void } = $props()

  let question: Question
  let user = $state.raw<User | null>(null)
  let reviews = $state(false)
  /** A text says why they are unknown. */
  let answer = $state.raw<Holdings | string | null>(null)
  let releases = $state(false)

  const all = $derived(answer === null || typeof answer === 'string' ? [] : answer.holdings)
  const allocated = $derived(all.filter(isAllocated))
  /** The dialog names the apps, and not each of their replicas. */
  const staying = $derived(all.filter((one) => one.ends_with_user !== true && !isAllocated(one) && !(one.has_program === true && user?.apps.includes(one.name ?? ''))))

  async function read(name: string): Promise<void> {
    const found = await get<Holdings>(`/v1/holdings?user=${encodeURIComponent(name)}`).catch(refusalText)
    answer = user?.name === name ? found : answer
  }

  export function open(chosen: User): void {
    user = chosen
    reviews = isRemoved(chosen)
    answer = null
    releases = false
    question.open()
    void read(chosen.name)
  }

  /** Revokes first, so that a share or a reservation which cannot be ended leaves no access. */
  async function remove(chosen: User): Promise<string> {
    const released = releases ? allocated : []
    const failures: string[] = []
    await ask('POST', `/v1/users/${encodeURIComponent(chosen.name)}/revoke`)
    for (const app of chosen.shared_apps) {
      const failure = await changeApp('POST', `/v1/apps/${app}/collaborators`, { remove: [chosen.name] }, () => undefined).then(failureOf, reasonOf)
      failures.push(...(failure === '' ? [] : [`is still a collaborator on ${app}: ${failure}`]))
    }
    for (const { id, machine } of released) {
      const failure = await destroyVm(id ?? '', 'its user was removed').then(() => '', refusalText)
      failures.push(...(failure === '' ? [] : [`still has ${machine}: ${failure}`]))
    }
    const [now] = await Promise.all([onremoved(chosen.name), failures.length > 0 && read(chosen.name)])
    user = user === chosen ? (now ?? chosen) : user
    return failures.length === 0 ? '' : `${chosen.name} can no longer sign in, but ${failures.join('; ')}`
  }
</script>

<Question
  bind:this={question}
  title={reviews ? `Review what ${user?.name} still has` : `Remove ${user?.name}?`}
  verb={reviews ? 'Finish the removal' : `Remove ${user?.name}`}
  danger
  submit={() => (user === null ? Promise.resolve('') : remove(user))}
  {onclose}
>
  {#if user !== null}
    <p>{reviews ? `${user.name} can no longer sign in.` : "The cluster revokes this user's tokens, unused invites and stored credentials. The user's sessions end, and so do deploys from followed branches."}</p>
    {#if user.shared_apps.length > 0}<p>{user.name} also stops being a collaborator on {user.shared_apps.join(', ')}.</p>{/if}
    <AddedEntrances user={user.name} />
    {#if user.apps.length > 0}<p class="note warn">These apps keep running, and anybody whom you later invite as {user.name} gets them: {user.apps.join(', ')}</p>{/if}
    {#if answer === null}
      <p class="muted">Looking for reservations and bookings…</p>
    {:else if typeof answer === 'string'}
      <p class="note warn">What the user has could not be listed: {answer}</p>
    {:else}
      <HoldingList heading="The removal ends:" all={all.filter((one) => one.ends_with_user === true)} data-plans />
      <HoldingList heading="{user.name} has {plural(allocated.length, 'reservation')}, which the removal alone does not end:" all={allocated} data-holdings />
      {#if allocated.length > 0}
        <label class="check"><input type="checkbox" bind:checked={releases} data-release /> Release {allocated.length === 1 ? 'it' : 'them'} now</label>
      {/if}
      <HoldingList heading="These stay:" all={staying} data-staying />
      {#if answer.incomplete.length > 0}
        <p class="note warn">A node does not answer, so the user may have more of these kinds: {answer.incomplete.join(', ').replaceAll('_', ' ')}.</p>
      {:else if all.length === 0}
        <p class="muted" data-holdings>{user.name} has no reservation, booking or place in the line.</p>
      {/if}
    {/if}
  {/if}
</Question>
