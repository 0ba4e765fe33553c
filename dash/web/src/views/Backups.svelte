<!-- Backups - all volumes, and the cluster's backups: their settings, the list, and restores. /backups?app=NAME chooses that app for a restore. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte'
  import Activity from '../backups/Activity.svelte'
  import { activity, read } from '../backups/jobs.svelte'
  import Restore from '../backups/Restore.svelte'
  import Setup from '../backups/Setup.svelte'
  import State from '../backups/State.svelte'
  import type { Backup, Status } from '../backups/types'
  import VolumeList from '../backups/VolumeList.svelte'
  import { when } from '../backups/words'
  import { reasonOf } from '../lib/api'
  import { bytes, dayClock, plural } from '../lib/format'
  import { period } from '../lib/period'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import { route } from '../lib/route.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'

  const status = new Resource<Status>(() => '/v1/backups')
  const settings = $derived(status.value?.settings ?? null)
  const enabled = $derived(status.value?.enabled === true)
  const denied = $derived(denial(live.who, 'admin'))
  const blocked = $derived(denied || (status.value === null ? 'The state of the backups is unknown.' : activity.running || status.value.running_on !== null ? 'A backup job is running.' : ''))
  /** Changes when the repository may have other backups. Empty: there is nothing to list. */
  const version = $derived(enabled && denied === '' ? `${settings?.repository} ${settings?.node} ${status.value?.last?.started_at} ${activity.ends}` : '')

  let panel: Activity | undefined = $state()
  let setup: Setup
  let restore: Restore
  let stopping: Question
  let failed = $state('')
  let backups = $state.raw<readonly Backup[] | null>(null)
  let warnings = $state.raw<readonly string[]>([])
  let unlisted = $state('')

  onMount(() => status.watch(3000))
  $effect(() => {
    if (denied === '') {
      untrack(() => activity.resume())
    }
  })
  $effect(() => {
    void activity.ends
    untrack(() => void status.refresh())
  })
  $effect(() => {
    wanted = version
    untrack(() => void list())
    return () => (wanted = '')
  })

  /** `version`, or empty once the view has ended. */
  let wanted = ''
  let listing = false
  /** Each list starts restic on a node, so only one runs at a time. */
  async function list(): Promise<void> {
    const listed = wanted
    if (listed === '') {
      backups = null
    }
    if (listed === '' || listing) {
      return
    }
    listing = true
    unlisted = ''
    const answer = await read('/list', {}).catch(reasonOf)
    listing = false
    if (listed !== wanted) {
      return list()
    }
    backups = typeof answer === 'string' ? null : (answer.result.backups ?? [])
    warnings = typeof answer === 'string' ? [] : answer.lines
    unlisted = typeof answer === 'string' ? answer : ''
  }
  function start(doing: string, done: string, method: string, path: string): Promise<string> {
    return activity.start({ doing, done }, method, path).then(() => (panel?.show(), ''), reasonOf)
  }
  async function run(doing: string, done: string, path: string): Promise<void> {
    failed = await start(doing, done, 'POST', path)
  }
</script>

<div class="head">
  <h1 tabindex="-1">Data and backups</h1>
  <div class="tools">
    <a class="button" href="/trash" data-trash>Trash</a>
    <Act class={enabled ? '' : 'main'} denied={blocked} onpress={() => setup.open(settings)} data-set-up>{enabled ? 'Settings…' : 'Set up backups…'}</Act>
    {#if enabled}<Act class="main" denied={blocked} onpress={() => run('Backing up the cluster', 'The backup is complete and verified.', '')} data-back-up>Back up now</Act>{/if}
  </div>
</div>

{#if denied === ''}<Activity bind:this={panel} />{/if}
{#if failed !== ''}<p class="note bad gap" role="alert">{failed}</p>{/if}
<State {status} />
{#if enabled}
  {#each status.value?.skipped ?? [] as text, i (i)}<p class="note warn gap">The last backup skipped {text}.</p>{/each}
  {#each status.value?.one_by_one ?? [] as text, i (i)}<p class="note warn gap">In the last backup, {text}.</p>{/each}
  <dl class="facts">
    {#if settings !== null}
      <div><dt>Repository</dt><dd><code>{settings.repository}</code>{settings.node === null ? '' : ` on node ${settings.node}`}</dd></div>
      <div><dt>Interval</dt><dd>{period(settings.interval_s)}</dd></div>
      <div><dt>Kept</dt><dd>the newest {settings.keep.last}, {settings.keep.daily} daily, {settings.keep.weekly} weekly, {settings.keep.monthly} monthly</dd></div>
    {/if}
    <div><dt>Next backup</dt><dd>{when(status.value?.next_at ?? null)}</dd></div>
  </dl>
{:else if status.value !== null}
  <p class="muted gap about">
    A backup copies all apps, volumes, secrets and domains into one encrypted repository. By default, the cluster makes one every day. To restore the backups of
    another cluster, set up their repository with its password.
  </p>
{/if}

<VolumeList />

{#if enabled}
  <section class="sect" aria-labelledby="list-title" data-list="backups">
    <div class="bar">
      <h2 id="list-title">Backups</h2>
      <span class="acts end">
        <Act class="slim" denied={blocked} onpress={() => run('Verifying the repository', 'The repository is intact.', '/check')} data-verify>Verify all data</Act>
        <Act class="slim" denied={blocked} onpress={() => stopping.open()} data-off>Turn off…</Act>
      </span>
    </div>
    {#each warnings as text, i (i)}<p class="note warn">{text}</p>{/each}
    <ul class="items">
      {#each backups ?? [] as backup (backup.id)}
        {const time = $derived(dayClock(Date.parse(backup.time), true))}
        <li data-backup={backup.id}>
          <div class="what">
            <span><strong class="numbers">{time}</strong> <span class="mono muted small">{backup.id}</span></span>
            <span class="muted small">
              {plural(backup.apps, 'app')}, {plural(backup.volumes, 'volume')}, {bytes(backup.bytes)}{backup.this_cluster ? '' : ', of another cluster'}{#if !backup.complete}, <strong>partial</strong>{/if}
            </span>
          </div>
          <div class="acts"><Act class="slim" denied={blocked} onpress={() => void restore.open(backup, route.get('app'))} aria-label="Restore from the backup of {time}" data-restore>Restore…</Act></div>
        </li>
      {:else}
        <li>
          {#if denied !== ''}<span class="muted">Only admins can list and restore backups. {denied}</span>
          {:else if unlisted !== ''}
            <span class="what" role="alert">The backups could not be listed: {unlisted}</span>
            <button type="button" class="button slim" onclick={() => void list()}>Try again</button>
          {:else}<span class="muted">{backups === null ? 'Reading the repository…' : 'The repository has no backup yet.'}</span>{/if}
        </li>
      {/each}
    </ul>
  </section>
{/if}
<p class="same">Command line: <code>flyrpc volume list</code>, <code>flyrpc backup setup</code>, <code>flyrpc backup now</code>, <code>flyrpc backup restore</code></p>

<Setup bind:this={setup} ondone={() => panel?.show()} />
<Restore bind:this={restore} onstart={() => panel?.show()} />
<Question bind:this={stopping} title="Turn backups off?" verb="Turn off" danger submit={() => start('Turning backups off', 'Backups are off. The repository keeps the existing backups.', 'DELETE', '')}>
  <p>The cluster makes no further backup, and forgets the repository's password and credentials. The existing backups stay, but you need your own copy of the password to restore them.</p>
</Question>

<style>
  .gap {
    margin: var(--s3) 0;
    overflow-wrap: anywhere;
  }
  .about {
    max-width: 46rem;
  }
</style>
