<!-- Access - who may change an app, and who can connect to it. The owner and admins share the app here. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { apps } from '../lib/apps.svelte'
  import { live } from '../lib/live.svelte'
  import Act from '../parts/Act.svelte'
  import AddedEntrances from '../parts/AddedEntrances.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Page } from './page.svelte'
  import Reach from './Reach.svelte'

  let { page }: { page: Page } = $props()

  const { name, app } = $derived(page)
  const databases = $derived(app?.databases ?? [])
  const related = $derived([...databases, ...(app?.sharedDatabases ?? [])])
  const hasDatabases = $derived(related.length > 0)
  const reached = $derived([...new Set(app?.entrances.filter((one) => one.direction === 'out' || one.direction === 'both').map((one) => one.address))])
  /** A collaborator's rollout must not delay that user's removal. */
  const blocked = $derived(page.doing === '' ? page.denied('share') : page.blocked('share'))
  let heading: HTMLElement | undefined
  let sharing: Question
  let removing: Question
  let user = $state('')
  let withDatabases = $state(false)

  $effect(() => (hasDatabases ? untrack(() => apps.watch()) : undefined))

  const databasesOf = (who: string): string[] => apps.all.filter((one) => related.includes(one.name) && one.collaborators.includes(who)).map((one) => one.name)

  function ask(question: Question, who: string): void {
    user = who
    withDatabases = question === removing
    question.open()
  }
  async function send(list: 'add' | 'remove'): Promise<string> {
    const who = user.trim()
    if (list === 'add' && who === app?.owner) {
      return `${who} owns ${name}.`
    }
    const error = await page.change('Changing the collaborators…', 'POST', `${page.path}/collaborators`, { [list]: [who], with_databases: withDatabases && databases.length > 0 })
    page.quiet = true // the list shows the result
    return error
  }
</script>

{#snippet person(who: string, role: string)}
  <span><strong>{who}</strong>{#if who === live.who?.subject}<span class="muted">&nbsp;(you)</span>{/if}</span>
  <span class="muted small">{role}</span>
{/snippet}

<section class="sect columns" aria-label="Access" data-access-section>
  <div class="sect" data-list="people">
    <div class="bar">
      <h2 tabindex="-1" bind:this={heading}>Who can change it</h2>
      <Act class="slim end" denied={blocked} onpress={() => ask(sharing, '')} data-share>Share…</Act>
    </div>
    <ul class="items" aria-live="polite">
      <li data-owner={app?.owner}><div class="what">{@render person(app?.owner ?? '', 'Owner')}</div></li>
      {#each app?.collaborators ?? [] as who (who)}
        {const also = $derived(databasesOf(who))}
        <li data-collaborator={who}>
          <div class="what">
            {@render person(who, also.length === 0 ? 'Collaborator' : `Collaborator, also of ${also.join(', ')}`)}
            {#if page.detail?.unknown_collaborators.includes(who)}
              <span class="small unknown" data-unknown><Shape tone="warn" />The cluster knows no such user. Check the spelling: anyone who later signs in under this name gets access.</span>
            {/if}
          </div>
          <div class="acts"><Act class="slim" denied={blocked} onpress={() => ask(removing, who)} aria-label="Remove {who}" data-remove>Remove…</Act></div>
        </li>
      {/each}
      <li class="muted small">Admins can change every app.</li>
    </ul>
  </div>
  {#if !app?.pending}<Reach {page} />{/if}
</section>

<Question bind:this={sharing} title="Share {name}" verb="Share {name}" submit={() => send('add')}>
  <label>User <input class="field" required pattern=" *\S+ *" title="One user's name" maxlength="63" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={user} data-name /></label>
  <p>A collaborator can deploy and change {name}, and read its logs, secrets and data. A collaborator cannot destroy it or share it.</p>
  {#if reached.length > 0}<p class="muted small">Through {name}, a collaborator also reaches {reached.join(', ')}.</p>{/if}
  {#if databases.length > 0}<label class="check"><input type="checkbox" bind:checked={withDatabases} data-with-databases /> Also share its databases: {databases.join(', ')}</label>{/if}
</Question>
<Question bind:this={removing} title="Remove {user} from {name}?" verb="Remove {user}" danger submit={() => send('remove')} onclose={() => document.activeElement === document.body && heading?.focus()}>
  {const kept = $derived(databasesOf(user).filter((one) => !withDatabases || !databases.includes(one)))}
  <p>{user} loses access to {name}, and open logs and shells end. Replace the secrets that {user} could read.</p>
  <AddedEntrances {user} only={[name, ...related]} />
  {#if databases.length > 0}<label class="check"><input type="checkbox" bind:checked={withDatabases} data-with-databases /> Also from its databases: {databases.join(', ')}</label>{/if}
  {#if kept.length > 0}<p class="note warn">{user} stays a collaborator of {kept.join(', ')}.</p>{/if}
</Question>

<style>
  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(24rem, 100%), 1fr));
    gap: var(--s5) var(--s7);
  }
  .columns > :global(.sect) {
    margin-top: 0;
  }
  .columns :global(.bar) {
    align-items: center;
    min-height: 38px;
  }
  .columns :global(.bar + dl) {
    border-top: 1px solid var(--line);
  }
  h2 {
    outline: none;
  }
  .unknown > :global(svg) {
    margin-right: 6px;
    vertical-align: -2px;
  }
</style>
