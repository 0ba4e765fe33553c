<!-- VolumeList - every volume that the user can see: those of apps, those without an app, which can be deleted here, and old copies. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import type { Volume } from '../app/types'
  import { absentOf, emptyText, type Incomplete } from '../lib/absent'
  import { ask, reasonOf } from '../lib/api'
  import { apps } from '../lib/apps.svelte'
  import { bytes, plural } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { denial } from '../lib/rights'
  import Absent from '../parts/Absent.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import VolumeFacts from '../parts/VolumeFacts.svelte'

  interface Listed {
    readonly name: string
    readonly owner: string
    readonly apps: readonly string[]
    readonly vm: string | null
    readonly last_app: string | null
    readonly disk: NonNullable<Volume['disk']>
  }

  interface OldCopy {
    readonly volumes: readonly string[]
    readonly owner: string
    readonly machine: string
    readonly size_bytes: number
    readonly note: string | null
  }

  /** The cluster has a record of it, but no host has listed it. */
  interface Missing {
    readonly name: string
    readonly owner: string
    readonly host: string
    readonly lost: boolean
  }

  const CALM_MS = 5000
  const listing = new Resource<Incomplete & { volumes: Listed[]; missing: Missing[]; old_copies: OldCopy[] | null }>(() => '/v1/volumes')
  const all = $derived(listing.value?.volumes ?? [])
  const absent = $derived(absentOf(listing.value))
  const missing = $derived(listing.value?.missing ?? [])
  const oldCopies = $derived(listing.value?.old_copies ?? [])
  const stateful = $derived(apps.all.filter((app) => app.hasVolumes && denial(live.who, 'run', app) === ''))
  /** An app's row shows only the copy that the app uses. The cluster decides whether another one may go. */
  const isSpare = (one: Listed): boolean => one.vm === null && all.some((other) => other !== one && other.name === one.name && other.owner === one.owner)
  const others = $derived(all.filter((one) => one.apps.length === 0 || isSpare(one) || (apps.loaded && !stateful.some((app) => one.apps.includes(app.name)))))
  let question: Question
  let chosen = $state.raw<Listed | null>(null)
  let purge = $state(false)

  onMount(() => listing.watch(CALM_MS))

  function obstacle(one: Listed): string {
    if (one.apps.length > 0 && !isSpare(one)) {
      return `Unmount the volume from ${one.apps.join(', ')} first.`
    }
    return one.vm !== null ? 'Destroy the VM that has the volume first.' : one.disk.busy ? 'The volume is busy.' : ''
  }
  async function remove(): Promise<string> {
    const error = await ask('DELETE', `/v1/volumes/${chosen?.name}`, { owner: chosen?.owner, machine: chosen?.disk.machine, purge }).then(() => '', reasonOf)
    await listing.refresh()
    return error
  }
</script>

<section class="sect" aria-labelledby="volumes-title" data-list="volumes">
  <div class="bar"><h2 id="volumes-title">Volumes and databases</h2></div>
  {#if listing.error !== '' || apps.error !== ''}<p class="note warn">The list could not be updated: {listing.error || apps.error}</p>{/if}
  <Absent nodes={absent} what="volumes" />
  {#if listing.value?.old_copies === null}<p class="note warn">The old copies of volumes could not be listed.</p>{/if}
  <ul class="items">
    {#each stateful as app (app.name)}
      <li>
        <div class="owner"><a href="/app/{app.name}">{app.name}</a>{#if app.databaseOf !== ''}<span class="muted small">database of {app.databaseOf}</span>{/if}</div>
        <div class="what wide"><VolumeFacts app={app.name} /></div>
      </li>
    {/each}
    {#each others as one (`${one.owner}/${one.name}/${one.disk.machine}`)}
      <li data-other-volume={one.name}>
        <div class="owner">
          {#if one.apps.length > 0}
            <span>{one.apps.join(', ')}</span>{#if isSpare(one)}<span class="muted small">one of several copies</span>{/if}
          {:else if one.vm !== null}
            <a href="/vm/{one.vm}">VM {one.vm}</a>
          {:else}
            <span>No app</span>{#if one.last_app !== null}<span class="muted small">last used by {one.last_app}</span>{/if}
          {/if}
        </div>
        <div class="what wide">
          <span>
            <strong>{one.name}</strong>
            <span class="muted small numbers">
              {bytes(one.disk.used_bytes)} on {one.disk.machine}{one.disk.snapshots.length > 0 ? `, ${plural(one.disk.snapshots.length, 'snapshot')}` : ''}, owned by {one.owner}{one.disk.busy ? ', busy' : ''}
            </span>
          </span>
          {#if one.disk.error !== null}<span class="note bad">{one.disk.error}</span>{/if}
        </div>
        <div class="acts"><Act class="slim danger" denied={denial(live.who, 'run') || obstacle(one)} onpress={() => ((chosen = one), (purge = false), question.open())} aria-label="Delete {one.name}" data-delete>Delete…</Act></div>
      </li>
    {/each}
    {#each missing as one (`${one.owner}/${one.name}/${one.host}`)}
      <li data-missing-volume={one.name}>
        <div class="owner"><span>{one.lost ? 'Lost' : 'Unavailable'}</span></div>
        <div class="what wide">
          <span><strong>{one.name}</strong> <span class="muted small">{one.lost ? `was on ${one.host}` : `on ${one.host}, which does not answer`}, owned by {one.owner}</span></span>
        </div>
      </li>
    {/each}
    {#each oldCopies as copy, i (i)}
      <li data-old-copy={copy.volumes[0]}>
        <div class="owner"><span>Old copy</span><span class="muted small">left by a failover or a move</span></div>
        <div class="what wide">
          <span>
            <strong>{copy.volumes.join(', ')}</strong>
            <span class="muted small numbers">{copy.size_bytes === 0 ? 'snapshots' : bytes(copy.size_bytes)} on {copy.machine}, owned by {copy.owner}</span>
          </span>
          <span class="muted small">
            {copy.note === null ? '' : `It ${copy.note}.`} To move it to the trash, run
            <code>flyrpc volume remove {copy.volumes[0]} --old --machine {copy.machine}{copy.owner === live.who?.subject ? '' : ` --subject ${copy.owner}`}</code>
          </span>
        </div>
      </li>
    {/each}
    {#if stateful.length + others.length + missing.length + oldCopies.length === 0 && listing.error === ''}<li class="muted">{listing.value === null || !apps.loaded ? 'Loading…' : emptyText(absent, 'No volumes.')}</li>{/if}
  </ul>
</section>

<Question bind:this={question} title="Delete the volume {chosen?.name}?" verb="Delete the volume" danger submit={remove}>
  <p>It holds {bytes(chosen?.disk.used_bytes ?? 0)} on {chosen?.disk.machine}, and belongs to {chosen?.owner}. {purge ? 'It is deleted at once, and cannot be restored.' : 'The trash keeps it for up to 7 days, unless that machine needs the space.'}</p>
  <label class="check"><input type="checkbox" bind:checked={purge} data-purge /> Purge: delete it at once, and keep nothing in the trash</label>
</Question>

<style>
  .owner {
    display: grid;
    width: 11rem;
    overflow-wrap: anywhere;
  }
  .items .wide {
    flex-basis: 18rem;
  }
</style>
