<!--
  Events - History: what happened, newest first, day by day, with who asked for it. The page before
  the last restart is there too; what is older comes on demand.
-->
<script lang="ts">
  import { onMount, untrack } from 'svelte'
  import { absentOf, emptyText } from '../lib/absent'
  import { ApiError, type Json } from '../lib/api'
  import { appsOf } from '../lib/apps'
  import { deedOf } from '../lib/event-kinds'
  import { clockMs, plural, stamp } from '../lib/format'
  import { detailOf, EMPTY, extended, heard, keyHappenings, MACHINE_TYPES, nodeHappening, renewed, teamHappening, VM_TYPES, withApps, type KeyRecord, type NodeChange, type Page, type TeamChange } from '../lib/history'
  import { history } from '../lib/history_api'
  import { live } from '../lib/live.svelte'
  import { Resource } from '../lib/resource.svelte'
  import { route } from '../lib/route.svelte'
  import { isRoutine } from '../lib/routine'
  import { finds } from '../lib/search'
  import Absent from '../parts/Absent.svelte'
  import OnlyName from '../parts/OnlyName.svelte'
  import Shape from '../parts/Shape.svelte'

  const CALM_MS = 1000
  const APPS_MS = 3000
  const USERS_MS = 15_000
  const TYPING_MS = 250
  const SEARCH_ROWS = 50

  let list = $state.raw<Page>(EMPTY)
  let nodes = $state.raw<readonly NodeChange[]>([])
  let absent = $state.raw<readonly string[]>([])
  /** Questions under way. */
  let waits = $state(0)
  let error = $state.raw<ApiError | null>(null)
  // while somebody points at a row or has the focus in it, none comes in above
  let pointed = $state(false)
  let focused = $state(false)

  const kind = $derived(route.get('kind'))
  const type = $derived(kind === 'vms' ? VM_TYPES.join(',') : kind === 'machines' ? MACHINE_TYPES.join(',') : kind === 'apps' ? '' : kind)
  const region = $derived(route.get('region').toUpperCase())
  const mayRead = $derived(live.who === null || live.has('watch'))
  const q = $derived(route.get('q').trim().toLowerCase())
  // a search reads the whole history, so it waits for a pause in the typing
  let search = $state(untrack(() => q))
  $effect(() => {
    const typed = q
    const pause = window.setTimeout(() => (search = typed), TYPING_MS)
    return () => window.clearTimeout(pause)
  })
  const withNodes = $derived(live.has('read'))
  const filter = $derived({ type, region, search: kind === 'apps' ? '' : search, members: withNodes ? 'true' : '' })
  const day = new Intl.DateTimeFormat('en-GB', { weekday: 'long', day: 'numeric', month: 'long', year: 'numeric' })
  const today = $derived(day.format(live.now))
  const withEvents = $derived((kind === '' || kind === 'apps') && region === '' && live.has('read'))
  const answer = new Resource<Json[]>(() => (withEvents ? '/v1/apps?events=40' : ''))
  $effect(() => (withEvents ? untrack(() => answer.watch(() => (pointed || focused ? 10 * APPS_MS : APPS_MS))) : undefined))
  const apps = $derived(withEvents ? appsOf({ list: answer.value ?? [] }) : [])
  const withUsers = $derived(withEvents && kind === '')
  const teams = new Resource<{ changes: TeamChange[] }>(() => '/v1/team-changes')
  $effect(() => (withUsers ? untrack(() => teams.watch(USERS_MS)) : undefined))
  const keys = new Resource<{ keys: KeyRecord[] }>(() => '/v1/ssh-keys?all=true&with_removed=true')
  $effect(() => (withUsers ? untrack(() => keys.watch(USERS_MS)) : undefined))
  const days = $derived.by(() => {
    const names = new Set(apps.map((app) => app.name))
    const ofTeams = withUsers ? (teams.value?.changes ?? []).filter((one) => finds(search, [one.by, one.owner, one.team ?? ''])) : []
    const ofKeys = withUsers ? (keys.value?.keys ?? []).flatMap((key) => keyHappenings(key).filter((one) => finds(search, [one.by, key.user, key.fingerprint]))) : []
    // older events come with the page of changes that they belong between
    const sinceMs = kind === 'apps' || list.next === '' ? 0 : (list.changes.at(-1)?.timeMs ?? 0)
    return withApps(
      list.changes.filter((one) => kind !== 'apps' && !isRoutine(one, (name) => names.has(name))),
      [...apps.flatMap((app) => app.events).filter((one) => finds(search, [one.by, one.app, one.did])), ...ofTeams.map(teamHappening), ...ofKeys, ...(kind === '' ? nodes.map(nodeHappening) : [])].filter((one) => one.timeMs >= sinceMs),
      (ms) => day.format(ms),
    )
  })

  /** The view has ended, and with it `filter`. */
  let gone = false

  // an answer counts while the list still has the filter, and the end, that it was asked for
  async function load(before: string, renews = false): Promise<void> {
    const asked = filter
    // a renewal looks only for what is new
    const atLeast = renews ? 0 : asked.search === '' ? 1 : SEARCH_ROWS
    waits++
    try {
      const page: Page = mayRead ? await history({ before, ...asked }, atLeast, () => !gone && asked === filter) : { changes: heard(live.changes, asked), next: '' }
      if (!gone && asked === filter && (before === '' || before === list.next)) {
        if (!renews || page.changes.length > 0) {
          list = before === '' ? renewed(list, page) : extended(list, page)
        }
        nodes = before === '' ? (page.nodes ?? []) : nodes
        absent = absentOf({ unreachable: absent }, ...(page.partial ?? []))
        error = null
      }
    } catch (thrown) {
      if (!gone && asked === filter) {
        error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', false, 0)
      }
    }
    waits--
  }

  $effect(() => {
    void filter
    void mayRead
    untrack(() => {
      list = EMPTY
      nodes = []
      absent = []
      void load('')
    })
  })
  // what is new is asked for once a second at most, and that often however much happens
  const latest = $derived(`${live.changes[0]?.slice}:${live.changes[0]?.seq}:${live.resyncs}:${live.absent}`)
  let timer = 0
  function renew(): void {
    timer = waits > 0 ? window.setTimeout(renew, CALM_MS) : 0
    if (timer === 0 && !pointed && !focused) {
      void load('', true)
    }
  }
  $effect(() => {
    void latest
    if (!pointed && !focused) {
      timer ||= window.setTimeout(renew, CALM_MS)
    }
  })
  onMount(() => () => {
    gone = true
    window.clearTimeout(timer)
  })
</script>

<div class="head">
  <h1>History</h1>
  <div class="tools">
    <label>
      <span class="hidden-text">Event type</span>
      <select class="field" value={kind} onchange={(event) => route.set('kind', event.currentTarget.value)}>
        <option value="">All events</option>
        <option value="apps">Apps</option>
        <option value="vms">VMs and replicas</option>
        {#each VM_TYPES as one (one)}<option value={one}>&nbsp; {one.replace('vm_', 'VM ')}</option>{/each}
        <option value="machines">Machines</option>
        {#each MACHINE_TYPES as one (one)}<option value={one}>&nbsp; {one.replace('_', ' ')}</option>{/each}
      </select>
    </label>
    <label>
      <span class="hidden-text">Region</span>
      <select class="field" value={region} onchange={(event) => route.set('region', event.currentTarget.value)}>
        <option value="">All regions</option>
        {#each [...live.regions].sort((a, b) => (a.code < b.code ? -1 : 1)) as one (one.index)}
          <option value={one.code}>{one.code} {one.city}</option>
        {/each}
      </select>
    </label>
    <input
      class="field"
      type="search"
      placeholder="Find  /"
      aria-label="Filter by user, app, VM or machine"
      autocomplete="off"
      maxlength="50"
      data-filter
      value={route.get('q')}
      oninput={(event) => route.set('q', event.currentTarget.value)}
    />
  </div>
</div>

{#if !mayRead}
  <p class="muted">This token lacks the scope "watch", so only recent events are shown.</p>
{/if}
{#if withEvents && answer.error !== ''}<p class="note warn">The events of apps could not be read: {answer.error}</p>{/if}
{#if withUsers && teams.error !== ''}<p class="note warn">The changes of teams could not be read: {teams.error}</p>{/if}
{#if withUsers && keys.error !== ''}<p class="note warn">The changes of SSH keys could not be read: {keys.error}</p>{/if}
<Absent nodes={absent} what="older events" />
<OnlyName names={list.changes.flatMap(({ machine, name, by }) => [machine, name, by])} />
{#if error !== null}
  <p class="note bad" role="alert">
    {error.message} <span class="muted">{error.hint}</span>
    <button class="button slim" onclick={() => void load('')}>Retry</button>
  </p>
{/if}

<!-- svelte-ignore a11y_no_static_element_interactions -->
<div
  class={{ hatched: live.link === 'stale' }}
  onpointerenter={(event) => (pointed = event.pointerType === 'mouse')}
  onpointerleave={() => (pointed = false)}
  onfocusin={() => (focused = true)}
  onfocusout={() => (focused = false)}
>
  {#each days as one (one.day)}
    <section aria-label={one.day}>
      <h2>{one.day === today ? 'Today' : one.day}</h2>
      <table class="rows">
        <colgroup><col class="time" /><col class="person" /><col /><col class="where" /></colgroup>
        <thead class="hidden-text">
          <tr><th scope="col">Time</th><th scope="col">User</th><th scope="col">Event</th><th scope="col">Location</th></tr>
        </thead>
        <tbody>
          {#each one.rows as row ('change' in row ? `${row.change.slice}:${row.change.seq}` : row.key)}
            {#if 'change' in row}
              {const { change, machines, regions } = $derived(row)}
              {const deed = $derived(deedOf(change, machines.size > 1))}
              {const where = $derived(regions.size > 1 ? plural(regions.size, 'region') : live.region(change.region)?.city || change.region)}
              <tr data-seq={change.seq}>
                <td class="numbers muted" title={stamp(change.timeMs)}>{clockMs(change.timeMs).slice(0, 8)}</td>
                <td>{change.by}</td>
                <td>
                  <span class="what">
                    <Shape tone={deed.tone} />
                    {#if change.vm !== ''}
                      <a class="name" href="/vm/{change.vm}" title={change.vm}>{change.name || change.vm}</a>
                    {:else}
                      <a class="name" href="/machine/{change.machine}">{change.machine}</a>
                    {/if}
                    <span>{machines.size > 1 ? `and ${plural(machines.size - 1, 'other machine')} ` : ''}{deed.did}</span>
                    <span class="detail muted" title={detailOf(change)}>{detailOf(change)}</span>
                  </span>
                  <span class="below muted small">{[change.by, change.vm !== '' ? `on ${change.machine}` : where].filter((word) => word !== '').join(', ')}</span>
                </td>
                <td class="muted">
                  {#if change.vm !== ''}<a href="/machine/{change.machine}">{change.machine}</a>,{/if}
                  {where}
                </td>
              </tr>
            {:else}
              <tr data-app-event={row.app}>
                <td class="numbers muted" title={stamp(row.timeMs)}>{clockMs(row.timeMs).slice(0, 8)}</td>
                <td>{row.by}</td>
                <td colspan="2" class="story">
                  <span class="what"><Shape tone={row.tone} /><span><a class="name" href={row.href}>{row.app}:</a> {row.did}</span></span>
                  <span class="below muted small">{row.by}</span>
                </td>
              </tr>
            {/if}
          {/each}
        </tbody>
      </table>
    </section>
  {:else}
    {#if error === null}
      <p class="muted none" role="status">
        {waits > 0 || search !== q ? 'Loading…' : emptyText(absent, list.changes.length > 0 || search !== '' || kind !== '' || region !== '' ? 'No matching events.' : 'No events yet.')}
      </p>
    {/if}
  {/each}
</div>
{#if list.next !== '' && kind !== 'apps'}
  <p class="older"><button class="button" onclick={() => void load(list.next)}>Show older</button></p>
{/if}

<p class="same">Follow events on the command line: <code>flyrpc watch</code></p>

<style>
  h2 {
    margin: var(--s5) 0 var(--s2);
  }
  table {
    table-layout: fixed;
  }
  td {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  td.story {
    overflow-wrap: anywhere;
    white-space: normal;
  }
  .time {
    width: 5.2rem;
  }
  .person {
    width: 8rem;
  }
  .where {
    width: 16rem;
  }
  .what {
    display: flex;
    align-items: center;
    gap: 0.45rem;
  }
  /* colour is for what needs a look */
  .what > :global(svg.ok) {
    color: var(--edge);
  }
  .what .name {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .detail {
    flex: 1;
    min-width: 0;
    padding-block: var(--s1);
    overflow-wrap: anywhere;
    white-space: normal;
  }
  .below {
    display: none;
  }
  .older {
    margin-top: var(--s4);
  }
  .none {
    padding: 1.2rem 0;
  }
  @media (max-width: 760px) {
    .person,
    .where,
    td:nth-child(2),
    td:nth-child(4) {
      display: none;
    }
    table.rows td {
      padding-block: 11px;
      vertical-align: top;
      white-space: normal;
    }
    .what {
      display: block;
      padding-left: 20px;
      overflow-wrap: anywhere;
      text-indent: -20px;
    }
    .what > :global(svg) {
      margin-right: 2px;
      vertical-align: -2px;
    }
    .below {
      display: block;
      margin: 2px 0 0 20px;
    }
    .tools input {
      min-width: 10rem;
    }
    .tools label {
      flex: 1 1 40%;
    }
    .tools select {
      width: 100%;
    }
  }
</style>
