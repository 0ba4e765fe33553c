<!-- Volumes - an app's volumes, and the dialog that mounts another. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import type { Page } from './page.svelte'
  import ProcessSelect from './ProcessSelect.svelte'
  import type { Volumes } from './types'
  import VolumeItem from './VolumeItem.svelte'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  const volumes = new Resource<Volumes>(() => (page.denied('run') === '' || page.detail?.may_change ? `${page.path}/volumes` : ''))
  const all = $derived(volumes.value?.volumes ?? [])
  const backups = $derived(volumes.value?.backups ?? null)
  const noBackup = $derived(denial(live.who, 'admin') || (backups?.running ? 'A backup is running.' : ''))
  let mounting: Question
  let name = $state('')
  let path = $state('')
  let process = $state('')

  onMount(() => volumes.watch(2000))

  function ask(): void {
    name = path = ''
    process = page.detail?.processes[0]?.name ?? ''
    mounting.open()
  }
  async function backUp(): Promise<void> {
    page.progress = null
    page.failed = await page.send('POST', '/v1/backups')
    await volumes.refresh()
  }
</script>

<section class="sect" aria-labelledby="volumes-title" data-list="volumes">
  <div class="bar">
    <h2 id="volumes-title">Volumes</h2>
    <span class="acts end">
      {#if all.length > 0 && backups?.enabled !== false}<Act class="slim" denied={noBackup} onpress={backUp} data-back-up>Back up the cluster</Act>{/if}
      {#if backups !== null}
        <Act class="slim" denied={denial(live.who, 'admin')} onpress={() => route.go(`/backups?app=${page.name}`)} data-open-backups>{backups.enabled ? 'Restore a backup…' : 'Set up backups…'}</Act>
      {/if}
      <Act class="slim" denied={page.blocked('change')} onpress={ask} data-add>Mount a volume…</Act>
    </span>
  </div>
  {#if volumes.error !== ''}<p class="note warn">The volumes could not be read: {volumes.error}</p>{/if}
  {#each backups?.skipped ?? [] as text, i (i)}<p class="note warn" data-backup-skipped>The last backup skipped {text}.</p>{/each}
  {#each backups?.one_by_one ?? [] as text, i (i)}<p class="note warn" data-backup-moments>In the last backup, {text}.</p>{/each}
  {#if all.length > 0}
    {#each volumes.value?.warnings ?? [] as warning, i (i)}<p class="note warn">{warning}</p>{/each}
    {#if backups?.error}<p class="note bad">The last backup failed: {backups.error}</p>{/if}
    <ul>
      {#each all as volume (volume.name)}<VolumeItem {page} {volume} {backups} refresh={() => volumes.refresh()} />{/each}
    </ul>
  {:else if volumes.error === ''}
    <ul class="items">
      <li class="muted">{volumes.value === null ? page.denied('run') || 'Loading…' : 'No volumes. Files outside a volume are lost when a replica is replaced.'}</li>
    </ul>
  {/if}
</section>

<Question bind:this={mounting} title="Mount a volume" verb="Mount and deploy" cause={page.cause} submit={(more) => page.change(`Mounting ${name}…`, 'POST', `${page.path}/mounts`, { mount: [`${name}:${path}`], process, ...more })}>
  <Starts app={page.app} />
  <label>Volume name <input class="field" required pattern="[^: ]+" maxlength="63" title="A name without spaces or colons" placeholder="{page.name}-data" autocapitalize="off" spellcheck="false" bind:value={name} /></label>
  <label>Path in the container <input class="field mono" required pattern="/[^:]*" title="An absolute path without a colon" placeholder="/var/lib/data" autocapitalize="off" spellcheck="false" bind:value={path} /></label>
  <ProcessSelect {page} bind:value={process} />
  <p class="muted small">The cluster creates the volume if it does not exist.</p>
</Question>
