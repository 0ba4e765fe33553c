<!-- Protection - whether the cluster keeps an app alive through the loss of a host, as `flyrpc protect` sets it. -->
<script lang="ts">
  import { live } from '../lib/live.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Page } from './page.svelte'
  import { protectionLook } from './volumes'

  let { page }: { page: Page } = $props()

  const on = $derived(page.detail?.protection != null)
  const sync = $derived(page.detail?.protection?.sync === true)
  const look = $derived(page.detail === null ? null : protectionLook(page.detail))
  const notOwner = $derived(page.app?.owner === live.who?.subject || live.has('admin') ? '' : `Only the owner, ${page.app?.owner}, and admins can end the protection.`)
  let starting: Question
  let ending: Question
  let syncing: Question
  let unsyncing: Question

  const change = (doing: string, enabled: boolean): Promise<string> => page.change(doing, 'POST', `${page.path}/protection`, { enabled })
  const setSync = (value: boolean): Promise<string> => page.change(`Changing the protection of ${page.name}…`, 'POST', `${page.path}/protection`, { enabled: true, sync: value })
</script>

<section class="sect" aria-labelledby="protection-title">
  <div class="bar">
    <h2 id="protection-title">Protection</h2>
    <span class="acts end">
      {#if on && !page.detail?.protected_with}
        <Act class="slim" denied={page.blocked('run') || (sync ? notOwner : '')} onpress={() => (sync ? unsyncing : syncing).open()} data-sync>{sync ? 'Copy at intervals…' : 'Copy synchronously…'}</Act>
      {/if}
      {#if page.detail?.protected_with}<a class="small" href="/app/{page.detail.protected_with}?tab=volumes">Change it together with {page.detail.protected_with}</a>{:else}
        <Act class="slim" denied={page.blocked('run') || (on ? notOwner : '')} onpress={() => (on ? ending : starting).open()} data-protect>{on ? 'End the protection…' : 'Protect…'}</Act>
      {/if}
    </span>
  </div>
  <ul class="items" aria-live="polite">
    {#if look !== null}<li class="marked" data-protection={look.tone}><Shape tone={look.tone} /><div class="what">{look.word}</div></li>{/if}
  </ul>
</section>

<Question bind:this={starting} title="Protect {page.name}?" verb="Protect {page.name}" submit={() => change(`Protecting ${page.name}…`, true)}>
  <p>The cluster keeps a copy of all volumes on a second host, and restarts the app's services elsewhere when their host dies. Writes since the last copy are then lost.</p>
  <p>Processes with volumes restart once. Failover needs three peers. Protection does not replace backups.</p>
</Question>
<Question bind:this={syncing} title="Copy {page.name} synchronously?" verb="Copy synchronously" submit={() => setSync(true)}>
  <p>While the copy is synchronous, a write that the app has synced survives the loss of any one host. Unsynced writes can be lost, so a row can name an upload that the app did not sync.</p>
  <p>Writes become slower, and processes with volumes restart once. This needs three peers.</p>
</Question>
<Question bind:this={unsyncing} title="Copy {page.name} at intervals?" verb="Copy at intervals" danger submit={() => setSync(false)}>
  <p>Writes no longer wait for the standby. A failover then takes longer, and loses the writes since the last copy.</p>
</Question>
<Question bind:this={ending} title="End the protection of {page.name}?" verb="End the protection" danger submit={() => change(`Ending the protection of ${page.name}…`, false)}>
  <p>The cluster removes all standbys of the app, and processes with volumes restart once. Only one host then has the app's data.</p>
</Question>
