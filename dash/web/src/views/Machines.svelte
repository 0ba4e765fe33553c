<!--
  Machines - all of them, or those of one region: as shelves, as cells with names, and as dots on the
  canvas, whichever their number allows.
-->
<script lang="ts">
  import { untrack } from 'svelte'
  import { exceptText } from '../core/words'
  import { reasonOf } from '../lib/api'
  import { bytes, count, plural, word } from '../lib/format'
  import { lab } from '../lib/lab.svelte'
  import { live } from '../lib/live.svelte'
  import { lookAtRegion, NAMED_MAX } from '../lib/look.svelte'
  import { searchMachines } from '../lib/machines'
  import type { Applied } from '../lib/machines-file'
  import { poll } from '../lib/poll'
  import { route } from '../lib/route.svelte'
  import { finds } from '../lib/search'
  import { trouble, watchAiling } from '../lib/unwell.svelte'
  import AddMachine from '../parts/AddMachine.svelte'
  import AppliedFile from '../parts/AppliedFile.svelte'
  import MachineActs from '../parts/MachineActs.svelte'
  import MachinesFile from '../parts/MachinesFile.svelte'
  import Maintain from '../parts/Maintain.svelte'
  import Needs from '../parts/Needs.svelte'
  import OnlyName from '../parts/OnlyName.svelte'
  import OwnReservations from '../parts/OwnReservations.svelte'
  import Reserve from '../parts/Reserve.svelte'
  import RestoredMachines from '../parts/RestoredMachines.svelte'
  import Shelves from '../parts/Shelves.svelte'
  import Fleet from './Fleet.svelte'

  const SEARCH_EVERY_MS = 10_000

  let reserve: Reserve
  let maintain: Maintain
  let applied = $state.raw<Applied | null>(null)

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
  /** Too many for names. */
  const dots = $derived(sums.machines > NAMED_MAX)
  const q = $derived(route.get('q').trim())
  /** The server has the rule. A part of a name always matches, so those machines show before its answer. */
  let found = $state.raw<{ q: string; indices: readonly number[]; error: string }>({ q: '', indices: [], error: '' })
  $effect(() => {
    const [text, within] = [q, code]
    const search = async (): Promise<number> => {
      const answer = await searchMachines(text, within, NAMED_MAX).then(
        ({ rows }) => ({ indices: rows.map((row) => row.index), error: '' }),
        (thrown: unknown) => ({ indices: [], error: reasonOf(thrown) }),
      )
      if (text === q && within === code) {
        found = { q: text, ...answer }
      }
      return SEARCH_EVERY_MS
    }
    return text === '' || dots ? undefined : untrack(() => poll(search))
  })
  const shown = $derived(machines.all.filter((one) => (finds(q, [one.name]) || found.indices.includes(one.index)) && (code === '' || one.region === region?.index)))
  const ready = $derived(live.link !== 'connecting' && (dots || machines.all.length > 0 || sums.machines === 0))
  const unwell = $derived(trouble.all.filter((one) => one.view === 'machines' || one.view === 'members'))
  watchAiling()
</script>

<div class="head">
  <h1 tabindex="-1">Machines</h1>
  <p class="muted numbers">
    {#if sums.machines > 0}
      {plural(sums.machines, 'machine')}{exceptText(sums)}
    {/if}
  </p>
  <div class="tools">
    {#if live.link !== 'connecting'}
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
    {#if lab.hasMachines && live.has('admin')}<button class="button" onclick={() => maintain.open()}>Maintenance…</button>{/if}
    <MachinesFile onapplied={(result) => (applied = result)} />
    <AddMachine />
  </div>
</div>
{#if applied !== null}<AppliedFile {applied} onclose={() => (applied = null)} />{/if}
<RestoredMachines />
<Needs all={unwell} />
<OwnReservations />

<div class="room">
  <OnlyName names={shown.map(({ name }) => name)} />
  {#if code !== '' && region === undefined && live.regions.length > 0}
    <p>There is no region {code}. <a href="/machines">All machines</a></p>
  {:else if dots}
    <Fleet region={code} search={q} />
  {:else if shown.length > 0}
    <Shelves machines={shown} large>
      {#snippet acts(machine, listed, vms, care, teams)}<MachineActs {machine} {listed} {vms} {care} {teams} onreserve={(name) => reserve.open({ machine: name })} />{/snippet}
    </Shelves>
  {:else if sums.machines === 0 && live.link !== 'connecting'}
    <p class="muted">
      No machines yet{region === undefined ? '' : ` in ${region.city || code}`}. Upload a machines file, add a machine, or make an existing node a host with <code>"host": true</code>
      in <code>/etc/flylight/flynode.json</code>.
    </p>
  {:else if q !== '' && found.error !== ''}
    <p class="muted">The search for “{route.get('q')}” has failed: {found.error}</p>
  {:else if q !== '' && found.q === q}
    <p class="muted">No machine matches “{route.get('q')}”. A search finds names, labels, addresses, devices, regions, owners and states such as down, and takes conditions such as rack=3.</p>
  {/if}
</div>
{#if ready}
  {#if sums.machines > 0}
    <p class="muted numbers sums" data-cores-free={sums.coresFree}>
      {count(sums.coresFree)} of {plural(sums.cores, 'core')} and {bytes(sums.memoryFree)} of {bytes(sums.memory)} memory are free{sums.unreachable > 0 ? ', counting unreachable machines' : ''}.
    </p>
  {/if}
  <p class="same">Command line: <code>flyrpc machines{region === undefined ? '' : ` --region ${word(region.code)}`}</code></p>
{/if}
<Reserve bind:this={reserve} />
<Maintain bind:this={maintain} />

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
    .head .tools input[type='search'] {
      flex-basis: 100%;
    }
    select {
      order: 1;
      flex-basis: 100%;
    }
  }
</style>
