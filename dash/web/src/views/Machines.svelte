<!--
  Machines - all of them, or those of one region: as shelves, as cells with names, and as dots on the
  canvas, whichever their number allows.
-->
<script lang="ts">
  import { untrack } from 'svelte'
  import { exceptText } from '../core/words'
  import { searchMachines } from '../lib/api'
  import { bytes, count, word } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { lookAtRegion, NAMED_MAX } from '../lib/look.svelte'
  import { poll } from '../lib/poll'
  import { route } from '../lib/route.svelte'
  import { trouble } from '../lib/unwell.svelte'
  import AddMachine from '../parts/AddMachine.svelte'
  import Needs from '../parts/Needs.svelte'
  import Shelves from '../parts/Shelves.svelte'
  import Fleet from './Fleet.svelte'

  const SEARCH_EVERY_MS = 10_000

  const code = $derived(route.get('region').toUpperCase())
  const region = $derived(live.region(code))
  const places = $derived(live.regions.filter((one) => one.machines > 0).sort((a, b) => (a.city < b.city ? -1 : 1)))
  /** The sums of what is shown. */
  const sums = $derived.by(() => {
    const all = code === '' ? live.regions : region === undefined ? [] : [region]
    const sum = (of: 'machines' | 'cordoned' | 'unreachable' | 'coresFree' | 'coresTotal' | 'memoryFree' | 'memoryTotal') =>
      all.reduce((total, one) => total + one[of], 0)
    return {
      machines: sum('machines'),
      cordoned: sum('cordoned'),
      unreachable: sum('unreachable'),
      coresFree: sum('coresFree'),
      cores: sum('coresTotal'),
      memoryFree: sum('memoryFree'),
      memory: sum('memoryTotal'),
    }
  })

  const machines = lookAtRegion('machines', () => (code === '' ? undefined : region?.index))
  const q = $derived(route.get('q').trim().toLowerCase())
  /** Only the server knows the labels. `indices` is null if it did not answer. */
  let found = $state.raw<{ q: string; indices: readonly number[] | null }>({ q: '', indices: [] })
  $effect(() => {
    const [text, within] = [q, code]
    const search = async (): Promise<number> => {
      const indices = await searchMachines(text, within, NAMED_MAX).catch(() => null)
      if (text === q && within === code) {
        found = { q: text, indices }
      }
      return SEARCH_EVERY_MS
    }
    return text === '' ? undefined : untrack(() => poll(search))
  })
  const shown = $derived(machines.all.filter((one) => (one.name.includes(q) || found.indices?.includes(one.index)) && (code === '' || one.region === region?.index)))
  /** Too many for names. */
  const dots = $derived(sums.machines > NAMED_MAX)
  const ready = $derived(live.link !== 'connecting' && (dots || machines.all.length > 0 || sums.machines === 0))
  const unwell = $derived(trouble.all.filter((one) => one.view === 'machines' || one.view === 'members'))
</script>

<div class="head">
  <h1>Machines</h1>
  <p class="muted numbers">
    {#if sums.machines > 0}
      {count(sums.machines - sums.unreachable)}{sums.unreachable > 0 ? ` of ${count(sums.machines)}` : ''}
      {sums.machines === 1 ? 'is' : 'are'} up{exceptText(sums)}
    {/if}
  </p>
  <div class="tools">
    {#if live.link !== 'connecting' && !dots}
      <input
        class="field"
        type="search"
        placeholder="Find a machine  /"
        aria-label="Find a machine"
        autocomplete="off"
        data-filter
        value={route.get('q')}
        oninput={(event) => route.set('q', event.currentTarget.value)}
      />
    {/if}
    {#if places.length > 1 || code !== ''}
      <select
        class="field"
        aria-label="Region"
        value={code}
        onchange={(event) => route.set('region', event.currentTarget.value)}
      >
        <option value="">All regions</option>
        {#each places as one (one.index)}<option value={one.code}>{one.city || one.code} ({one.code})</option>{/each}
      </select>
    {/if}
    <AddMachine />
  </div>
</div>
<Needs all={unwell} />

<div class="room">
  {#if code !== '' && region === undefined && live.regions.length > 0}
    <p>There is no region {code}. <a href="/machines">All machines</a></p>
  {:else if dots}
    <Fleet region={code} />
  {:else if shown.length > 0}
    <Shelves machines={shown} large />
  {:else if sums.machines === 0 && live.link !== 'connecting'}
    <p class="muted">
      No machines yet{region === undefined ? '' : ` in ${region.city || code}`}. Add a machine, or make an existing node a host with <code>"host": true</code>
      in <code>/etc/flylight/flynode.json</code>.
    </p>
  {:else if q !== '' && found.indices === null}
    <p class="muted">No name matches “{route.get('q')}”, and the search of labels has failed.</p>
  {:else if q !== '' && found.q === q}
    <p class="muted">No machine matches “{route.get('q')}”. The search matches any part of a name or a label.</p>
  {/if}
</div>
{#if ready}
  {#if sums.machines > 0}
    <p class="muted numbers sums" data-cores-free={sums.coresFree}>
      {count(sums.coresFree)} of {count(sums.cores)} cores and {bytes(sums.memoryFree)} of {bytes(sums.memory)} memory are free{sums.unreachable > 0 ? ', counting unreachable machines' : ''}.
    </p>
  {/if}
  <p class="same">Command line: <code>flyrpc machines{region === undefined ? '' : ` --region ${word(region.code)}`}</code></p>
{/if}

<style>
  .room {
    margin-top: var(--s5);
  }
  .sums {
    margin-top: var(--s5);
  }
  select {
    width: 13rem; /* whatever the names: nothing moves when they come */
  }
  @media (max-width: 760px) {
    select {
      order: 1;
      flex-basis: 100%;
    }
  }
</style>
