<!-- VolumeFacts - the volumes of one app, each with its size, backup and standby. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import type { Volumes } from '../app/types'
  import { backupLook, standbyLook } from '../app/volumes'
  import { bytes, volumeRoom } from '../lib/format'
  import { Resource } from '../lib/resource.svelte'
  import type { Look } from '../lib/status'
  import Shape from './Shape.svelte'

  let { app }: { app: string } = $props()

  const EVERY_MS = 10_000
  const volumes = new Resource<Volumes>(() => `/v1/apps/${app}/volumes`)

  onMount(() => volumes.watch(EVERY_MS))
</script>

{#snippet fact(title: string, { tone, word }: Look)}
  <span class="fact small" data-fact={title.toLowerCase()}><Shape {tone} size={12} /><span><span class="muted">{title}:</span> {word}</span></span>
{/snippet}

{#if volumes.error !== ''}
  <p class="small">{@render fact('Volumes', { tone: 'warn', word: `unknown: ${volumes.error}` })}</p>
{:else}
  {#each volumes.value?.volumes ?? [] as volume (volume.name)}
    <div class="volume" data-kept={volume.name}>
      <span>
        <a class="name" href="/app/{app}?tab=volumes">{volume.name}</a>
        <span class="muted small numbers">{volume.disk === null ? 'size not measured' : `${bytes(volume.disk.used_bytes)} ${volumeRoom(volume.disk)}, on ${volume.disk.machine}`}</span>
      </span>
      {@render fact('Backup', backupLook(volume, volumes.value?.backups ?? null))}
      {@render fact('Standby', standbyLook(volume))}
      {#if volume.disk?.error}{@render fact('Disk', { tone: 'bad', word: volume.disk.error })}{/if}
    </div>
  {:else}
    {#if volumes.value === null}<p class="muted small">Loading the volumes…</p>{/if}
  {/each}
{/if}

<style>
  .volume {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(15rem, 100%), 1fr));
    align-items: baseline;
    gap: 2px var(--s4);
  }
  .volume + .volume {
    margin-top: var(--s2);
  }
  .fact {
    display: flex;
    align-items: baseline;
    gap: 6px;
  }
  .fact > :global(svg) {
    translate: 0 1px;
  }
</style>
