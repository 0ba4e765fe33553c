<!-- Reach - who can connect to an app now, and the dialog that changes it. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { audience, AUDIENCE_MS } from '../lib/audience.svelte'
  import Act from '../parts/Act.svelte'
  import AudienceQuestion from '../parts/AudienceQuestion.svelte'
  import Audiences from '../parts/Audiences.svelte'
  import Question from '../parts/Question.svelte'
  import ReachChoice from '../parts/ReachChoice.svelte'
  import { entrancesAfter, reachOf, reachSettings, type Reach } from './audience'
  import type { Page } from './page.svelte'

  let { page }: { page: Page } = $props()

  const cluster = $derived(audience.value?.automatic_ports)
  const compose = $derived(page.config.value?.compose ?? false)
  const now = $derived(page.detail === null || cluster === undefined ? undefined : reachOf(page.detail, cluster))
  /** Without an automatic port, the choice would change nothing. */
  const hasChoice = $derived(page.detail?.port != null || (page.detail?.private === true && !compose))
  let question: Question
  let limiting: AudienceQuestion
  let chosen = $state<Reach | null>(null)
  const wanted = $derived(chosen === 'lan' && cluster !== 'lan' ? null : chosen)

  onMount(() => audience.watch(AUDIENCE_MS))

  function submit(more: object): Promise<string> {
    const settings = now === undefined || cluster === undefined ? {} : reachSettings(now, wanted ?? now, cluster)
    return Object.keys(settings).length === 0 ? Promise.resolve('') : page.change('Changing who can reach the app…', 'POST', `${page.path}/settings`, { ...settings, ...more })
  }
</script>

<div class="sect" data-list="audiences">
  <div class="bar">
    <h2>Who can reach it</h2>
    {#if hasChoice}
      <span class="acts end"><Act class="slim" denied={page.blocked('change') || (now === undefined ? audience.error || 'Loading…' : '')} onpress={() => ((chosen = null), question.open())} data-change>Change…</Act></span>
    {/if}
  </div>
  <Audiences entrances={page.detail?.audiences ?? []} />
</div>

<Question bind:this={question} cause={page.cause} title="Who can reach {page.name}?" verb="Save" {submit}>
  {#if now !== undefined && cluster !== undefined}
    {const value = $derived(wanted ?? now)}
    <ReachChoice {value} {cluster} notPrivate={compose ? 'Remove the ports from the Compose file.' : ''} onchoose={(reach) => (chosen = reach)} onlimit={() => limiting.open()} />
    {#if now === 'private' && value !== now}<p class="small">The app restarts, and gets a name and a port.</p>
    {:else}<Audiences entrances={entrancesAfter(page.detail?.audiences ?? [], value)} />{/if}
  {/if}
</Question>
<AudienceQuestion bind:this={limiting} />
