<!-- WrittenFiles - names the directories outside any volume in which the app's replicas have written files. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { bytes } from '../lib/format'
  import { Resource } from '../lib/resource.svelte'
  import type { Page } from './page.svelte'

  interface Directory {
    readonly path: string
    readonly bytes: number
    readonly names: readonly string[]
  }
  interface Replica {
    readonly vm: string
    readonly process: string | null
    readonly trash_id: string
    readonly directories: readonly Directory[]
    readonly omitted: number
  }

  const REFRESH_MS = 60000 // each request makes the hosts read their replicas' disks
  const { page }: { page: Page } = $props()
  const written = new Resource<{ readonly written_files: readonly Replica[] }>(() => `${page.path}/written`)
  const describe = (one: Directory): string => `${one.path} (${bytes(one.bytes)}${one.names.length > 0 ? `: ${one.names.join(', ')}` : ''})`

  onMount(() => written.watch(REFRESH_MS))
</script>

{#each written.value?.written_files ?? [] as replica (replica.vm)}
  <p class="note warn" data-written-files>
    Replica {replica.vm}{replica.process === null ? '' : ` of ${replica.process}`} has written files outside any volume, which the next release loses:
    {replica.directories.map(describe).join(', ')}{replica.omitted > 0 ? ` and ${replica.omitted} more directories` : ''}. To keep them in a volume, run
    <code>flyrpc apps keep {page.name} --from {replica.trash_id}</code>.
  </p>
{/each}

<style>
  p {
    margin-top: var(--s4);
    overflow-wrap: anywhere;
  }
</style>
