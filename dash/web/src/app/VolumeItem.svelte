<!-- VolumeItem - one volume: its usage, backup, standby and snapshots, and the dialogs that change them. -->
<script lang="ts">
  import { age, bytes, dayClock, volumeRoom } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Page } from './page.svelte'
  import type { Volume, Volumes } from './types'
  import { backupLook, standbyLook } from './volumes'
  import Starts from './Starts.svelte'

  interface Props {
    page: Page
    volume: Volume
    backups: Volumes['backups']
    refresh: () => Promise<void>
  }
  let { page, volume, backups, refresh }: Props = $props()

  const FAILOVER_S = 15
  const { name, disk, standby } = $derived(volume)
  const backup = $derived(backupLook(volume, backups))
  const copy = $derived(standbyLook(volume))
  const hasStandby = $derived(standby !== null && standby.state !== 'none')
  const mounts = $derived(page.config.value?.processes.flatMap((one) => one.mounts.filter((mount) => mount.volume === name).map((mount) => ({ ...mount, process: one.name }))) ?? [])
  const holdsDatabase = $derived(page.database !== null && (page.config.value?.processes[0]?.mounts.length ?? 1) === 1)
  /** The cluster changes the standby only through this app. */
  const leader = $derived(page.detail?.protected_with ?? null)
  const unusable = $derived(page.denied('run') || (disk === null ? "The volume's host does not answer." : disk.busy ? 'The volume is busy.' : ''))
  const blocked = $derived(page.blocked('change'))

  let growing: Question
  let standing: Question
  let moving: Question
  let promoting: Question
  let unmounting: Question
  let restoring: Question
  let deleting: Question
  let sizeGb = $state<number | null>(null)
  let snapshot = $state(0)
  let purge = $state(false)
  let machine = $state('')
  let keep = $state(true)
  let failover = $state(false)
  let process = $state('')
  /** The standby as it was when the dialog opened: the user accepts the loss that was shown. */
  let shown = $state.raw<Volume['standby']>(null)

  async function send(route: string, body: object): Promise<string> {
    const error = await page.send('POST', `${page.path}/${route}`, { volume: name, ...body })
    await refresh()
    return error
  }
  async function run(route: string, action: string): Promise<void> {
    page.progress = null
    page.failed = await send(route, { action })
  }
  function ask(question: Question, number = 0): void {
    snapshot = number
    purge = false
    sizeGb = null
    machine = ''
    keep = true
    failover = (standby?.failover_s ?? 0) > 0
    process = mounts[0]?.process ?? ''
    shown = standby
    question.open()
  }
  const where = (): object => (machine === '' ? {} : { machine })
</script>

{#snippet machines(none: string)}
  <label>
    Machine
    <select class="field" bind:value={machine}>
      <option value="">{none}</option>
      {#each live.members.filter((one) => one.runs && one.state === 'alive' && one.name !== standby?.primary) as one (one.name)}<option value={one.name}>{one.name}</option>{/each}
    </select>
  </label>
{/snippet}

<li data-volume={name}>
  <div class="title">
    <h3>{name}</h3>
    <span class="muted small">{mounts.map((one) => `${one.path} in ${one.process}${one.read_only ? ' (read-only)' : ''}`).join(', ')}</span>
    {#if !holdsDatabase}<Act class="slim" denied={blocked} onpress={() => ask(unmounting)} aria-label="Unmount {name}" data-remove>Unmount…</Act>{/if}
  </div>
  {#if disk?.error}<p class="note bad">{disk.error}</p>{/if}
  <dl>
    <div>
      <dt>Usage</dt>
      <dd class="numbers" data-used>
        {#if disk === null}<span class="tag"><Shape tone="warn" />no reachable host reports this volume</span>{:else}
          {bytes(disk.used_bytes)} <span class="muted">{volumeRoom(disk)}, on {disk.machine}</span>
          {#if disk.growing_to_bytes !== null}<span class="muted">(grows to {bytes(disk.growing_to_bytes)} when it is next mounted)</span>{/if}
        {/if}
      </dd>
      <dd class="acts"><Act class="slim" denied={unusable} onpress={() => ask(growing)} aria-label="Grow {name}" data-grow>Grow…</Act></dd>
    </div>
    <div><dt>Backup</dt><dd data-backup><span class="tag"><Shape tone={backup.tone} />{backup.word}</span></dd></div>
    <div>
      <dt>Standby</dt>
      <dd data-standby><span class="tag"><Shape tone={copy.tone} />{copy.word}</span>{#if standby?.cause}<p class="small">{standby.cause}</p>{/if}</dd>
      <dd class="acts">
        {#if leader !== null}
          <span class="muted small">follows the protection of {leader}</span>
        {:else if standby?.state === 'moving'}
          <Act class="slim" denied={page.denied('change')} onpress={() => run('standby', 'cancel')}>Cancel the move</Act>
        {:else if hasStandby && standby?.primary_reachable === false}
          <Act class="slim danger" denied={page.denied('change') || (standby.time_ms === null ? 'The standby has no complete copy.' : '')} onpress={() => ask(promoting)} data-promote>Promote…</Act>
        {:else}
          <Act class="slim" denied={blocked} onpress={() => ask(moving)} aria-label="Move {name}" data-move>Move…</Act>
        {/if}
        {#if leader === null}<Act class="slim" denied={blocked} onpress={() => ask(standing)} data-set-standby>{hasStandby ? 'Change standby…' : 'Add a standby…'}</Act>{/if}
      </dd>
    </div>
    <div>
      <dt>Snapshots</dt>
      <dd>
        <ul>
          {#each disk?.snapshots ?? [] as one (one.number)}
            <li data-snapshot={one.number}>
              <span class="numbers">{one.number} <span class="muted">from {dayClock(Date.parse(one.time))}, {bytes(one.bytes)}</span></span>
              <span class="acts">
                <Act class="slim" denied={unusable || (page.app?.stopped ? '' : 'Stop the app before you restore a snapshot.')} onpress={() => ask(restoring, one.number)} aria-label="Restore snapshot {one.number}">Restore…</Act>
                <Act class="slim" denied={unusable} onpress={() => ask(deleting, one.number)} aria-label="Delete snapshot {one.number}">Delete…</Act>
              </span>
            </li>
          {:else}
            <li class="muted">{disk === null ? 'unknown' : 'none'}</li>
          {/each}
          {#if disk?.busy}<li class="muted"><span role="status">Working: {disk.percent}%</span></li>{/if}
        </ul>
      </dd>
      <dd class="acts"><Act class="slim" denied={unusable} onpress={() => run('volumes', 'snapshot')} data-take>Take a snapshot</Act></dd>
    </div>
  </dl>

  <Question bind:this={growing} title="Grow {name}" verb="Grow the volume" submit={() => send('volumes', { action: 'grow', size_mb: Math.round((sizeGb ?? 0) * 1000) })}>
    <label>New size (GB) <input class="field" type="number" min={(disk?.size_bytes ?? 0) / 1e9} max="10000" step="any" required bind:value={sizeGb} /></label>
    <p class="muted small">The volume has {bytes(disk?.size_bytes ?? 0)} now. A volume cannot shrink.</p>
  </Question>
  <Question
    bind:this={standing}
    title="Standby of {name}"
    verb={keep ? 'Save the standby' : 'Remove the standby'}
    danger={!keep}
    submit={() => send('standby', keep ? { action: 'on', ...where(), failover_s: failover ? standby?.failover_s || FAILOVER_S : 0 } : { action: 'off' })}
  >
    <p>A second machine keeps a recent copy of the volume. Adding or removing a standby restarts the app once.</p>
    {#if hasStandby}<label class="check"><input type="checkbox" bind:checked={keep} /> Keep a standby</label>{/if}
    {#if keep}
      {@render machines(hasStandby ? 'Unchanged' : 'Let the cluster choose')}
      <label class="check"><input type="checkbox" bind:checked={failover} /> Promote the standby automatically if this machine fails. Writes since the last copy are then lost.</label>
    {/if}
  </Question>
  <Question bind:this={moving} title="Move {name}" verb="Move the volume" submit={() => send('standby', { action: 'move', ...where() })}>
    <p>The cluster copies the volume while the app runs, and then restarts the app on the other machine. No data is lost.</p>
    {@render machines(hasStandby ? "The standby's machine" : 'Let the cluster choose')}
  </Question>
  <Question bind:this={promoting} title="Promote the standby of {name}?" verb="Promote the standby" danger submit={() => send('standby', { action: 'promote', accept_time_ms: shown?.time_ms })}>
    <p>
      {shown?.primary ?? 'The primary'} is unreachable. The app restarts on {shown?.machine} with the data of {dayClock(shown?.time_ms ?? 0)}, and loses up to
      {age(shown?.age_ms ?? 0)} of writes{shown?.age_estimated === true ? ", or more if the cluster's clocks are behind" : ''}.
    </p>
  </Question>
  <Question
    bind:this={unmounting}
    title="Unmount {name}?"
    verb="Unmount and deploy"
    danger
    cause={page.cause}
    submit={(more) => page.change(`Unmounting ${name}…`, 'POST', `${page.path}/mounts`, { unmount: [name], ...(process === '' ? {} : { process }), ...more })}
  >
    <Starts app={page.app} />
    <p>The process no longer sees these files. The volume keeps its data until you delete it under Data and backups.</p>
    {#if mounts.length > 1}
      <label>Process <select class="field" bind:value={process}>{#each mounts as one, i (i)}<option value={one.process}>{one.process}</option>{/each}</select></label>
    {/if}
  </Question>
  <Question bind:this={restoring} title="Restore snapshot {snapshot}?" verb="Restore the snapshot" danger submit={() => send('volumes', { action: 'restore', snapshot })}>
    <p>The present data of {name} goes to the trash for up to 7 days.</p>
  </Question>
  <Question bind:this={deleting} title="Delete snapshot {snapshot}?" verb="Delete the snapshot" danger submit={() => send('volumes', { action: 'delete_snapshot', snapshot, purge })}>
    <p>The volume {name} itself does not change.</p>
    <label class="check"><input type="checkbox" bind:checked={purge} data-purge /> Purge: delete it at once, and keep nothing in the trash</label>
  </Question>
</li>

<style>
  li[data-volume] {
    margin-top: var(--s4);
    overflow-wrap: anywhere;
  }
  li[data-volume] + :global(li) {
    margin-top: var(--s6);
  }
  .title {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: var(--s1) var(--s3);
    padding-bottom: var(--s2);
    border-bottom: 1px solid var(--line);
  }
  .title > :global(.button) {
    margin-left: auto;
    border-color: var(--line);
  }
  dl > div {
    display: grid;
    grid-template-columns: 6.5rem minmax(0, 1fr) auto;
    align-items: baseline;
    gap: var(--s2) var(--s3);
    min-height: var(--row);
    padding: var(--s2) 0;
    border-bottom: 1px solid var(--line-soft);
  }
  dt {
    color: var(--soft);
  }
  .tag {
    display: inline;
    white-space: normal;
    vertical-align: baseline;
  }
  .tag > :global(svg) {
    margin-right: 7px;
    vertical-align: -2px;
  }
  dd li {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: var(--s1) var(--s3);
  }
  dd li + li {
    margin-top: var(--s2);
  }
  @media (max-width: 760px) {
    dl > div {
      grid-template-columns: 5rem minmax(0, 1fr);
    }
    dd.acts {
      grid-column: 2;
    }
  }
</style>
