<!-- RestoredMachines - names the machines that a restore has closed, and lets an admin open them all. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { ask } from '../lib/api'
  import { count, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import Question from './Question.svelte'

  const EVERY_MS = 60_000
  const NAMED = 12

  let question: Question
  const restored = new Resource<{ machines: string[] }>(() => '/v1/restored-machines')
  const cordoned = $derived(live.has('read') ? live.regions.reduce((sum, region) => sum + region.cordoned, 0) : 0)
  $effect(() => (cordoned > 0 ? untrack(() => restored.watch(EVERY_MS)) : undefined))
  const names = $derived(cordoned > 0 ? [...(restored.value?.machines ?? [])].sort() : [])
  const namesText = $derived(names.slice(0, NAMED).join(', ') + (names.length > NAMED ? ` and ${count(names.length - NAMED)} more` : ''))

  async function submit(): Promise<string> {
    const failure = await ask('POST', '/v1/restored-machines/open').then(() => '', refusalText)
    await restored.refresh()
    return failure
  }
</script>

{#if names.length > 0}
  <div class="note warn" data-restored>
    <p><strong>A restore has closed {plural(names.length, 'machine')}</strong> that somebody may still use: {namesText}</p>
    <Act class="slim" denied={denial(live.who, 'admin')} onpress={() => question.open()}>Open the restored machines…</Act>
  </div>
{/if}
<Question bind:this={question} title="Open the restored machines" verb="Open them" {submit}>
  <p>The cluster does not know who has used these machines since the backup. Make sure that nobody still works on them: {namesText}</p>
  <p class="muted">A machine that has a cleaning gets it first, and an admin's cordon stays. To open only one, uncordon it on its page.</p>
</Question>

<style>
  .note {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--s2) var(--s3);
    margin-block: var(--s4);
    overflow-wrap: anywhere;
  }
</style>
