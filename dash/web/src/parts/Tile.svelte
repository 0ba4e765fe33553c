<!-- Tile - a VM on its machine's shelf. A large tile shows the memory that a program uses, or an allocation reserves. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import type { Vm } from '../core/types'
  import { vmStats } from '../lib/api'
  import { apps } from '../lib/apps.svelte'
  import { bytes } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'

  interface Props {
    vm: Vm
    large: boolean
    unreachable: boolean
  }
  let { vm, large, unreachable }: Props = $props()

  const EVERY_MS = 10_000
  const FIRST_MS = 2000
  /** Null: it was not observed. */
  let used = $state<number | null>(null)
  const runs = $derived(vm.program !== null && vm.state === 'started' && vm.program.reason !== 'sleeping')
  const measures = $derived(large && runs && !unreachable && live.has('read') && (vm.subject === live.who?.subject || live.has('admin')))
  const note = $derived(vm.program === null ? `${bytes(vm.memory)} reserved` : !runs ? vm.program.reason === 'sleeping' ? 'sleeping' : vm.state : measures && used !== null ? `uses ${bytes(used)}` : 'running')

  async function measure(): Promise<number> {
    const stats = await vmStats(vm.id, 1).catch(() => null)
    used = stats?.samples.at(-1)?.memory ?? null
    return stats !== null && used === null ? FIRST_MS : EVERY_MS
  }
  $effect(() => (measures ? untrack(() => poll(measure)) : undefined))
</script>

<a href="/vm/{vm.id}" class={{ large }}>
  <span class="cut">{apps.replicaNames.get(vm.id) ?? (vm.name || vm.id)}</span>
  {#if large}<small>{unreachable ? 'unknown' : note}</small>{/if}
</a>

<style>
  a {
    display: grid;
    align-content: center;
    min-width: 0;
    min-height: 28px;
    padding: 0 9px;
    border: 1px solid var(--line);
    border-radius: var(--r-small);
    background: var(--page);
    color: var(--text);
    font-size: var(--t-small);
    text-decoration: none;
  }
  a:hover {
    border-color: var(--link);
    background: var(--press-wash);
  }
  .large {
    min-height: 44px;
    padding: 0 10px;
    line-height: 1.35;
  }
  small {
    color: var(--soft);
    font-size: var(--t-tiny);
  }
</style>
