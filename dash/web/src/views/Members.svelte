<!-- Members - the nodes of the cluster as gossip sees them from here; one that is found alone with all of it. -->
<script lang="ts">
  import { age, plural, rtt, stamp } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import { finds } from '../lib/search'
  import { memberLook, slicesOf } from '../lib/status'
  import { trouble } from '../lib/unwell.svelte'
  import AddMachine from '../parts/AddMachine.svelte'
  import Needs from '../parts/Needs.svelte'
  import Shape from '../parts/Shape.svelte'

  const RANK = { dead: 0, suspect: 1, alive: 2, left: 3 } as const
  const DOES: Readonly<Record<string, string>> = {
    peer: 'peer',
    edge: 'edge',
    dash: 'dashboard',
    admit: 'admits nodes',
  }

  const q = $derived(route.get('q').trim().toLowerCase())
  const sorted = $derived([...live.members].sort((a, b) => RANK[a.state] - RANK[b.state] || (a.name < b.name ? -1 : 1)))
  const shown = $derived(sorted.filter((one) => finds(q, [one.name, one.region, one.roles, one.state, one.address, one.note, one.version])))
  const one = $derived(live.members.find((member) => member.name === q) ?? (q !== '' && shown.length === 1 ? shown[0] : undefined))
  const alive = $derived(live.members.filter((member) => member.state === 'alive').length)

  function does(roles: string, runs: boolean): string {
    const all = roles.split(',').map((role) => DOES[role] ?? role)
    return [...(runs ? ['host'] : []), ...all].join(', ')
  }
</script>

<div class="head">
  <h1>Members</h1>
  <p class="muted numbers">{alive} of {plural(live.members.length, 'node')} alive, as seen by {live.node.name || 'this node'}</p>
  <div class="tools">
    <input
      class="field"
      type="search"
      placeholder="Find a node  /"
      aria-label="Find a node"
      autocomplete="off"
      data-filter
      value={route.get('q')}
      oninput={(event) => route.set('q', event.currentTarget.value)}
    />
    <AddMachine />
  </div>
</div>

{#if one === undefined}
  <table class="rows">
    <thead>
      <tr>
        <th scope="col">Name</th><th scope="col">State</th><th scope="col" class="wide">Roles</th>
        <th scope="col" class="wide">Region</th><th scope="col" class="wide">Address</th><th scope="col" class="right">Round trip</th>
      </tr>
    </thead>
    <tbody>
      {#each shown as member (member.name)}
        {const look = $derived(memberLook(member))}
        <tr data-member={member.name}>
          <td><a class="name" href="/members?q={member.name}">{member.name}</a> {#if member.self}<span class="muted">this node</span>{/if}</td>
          <td><span class={['tag', { loud: look.tone === 'bad' || look.tone === 'warn' }]}><Shape tone={look.tone} />{look.word}{member.state === 'dead' && member.sinceMs > 0 ? ` for ${age(live.now - member.sinceMs)}` : ''}</span></td>
          <td class="wide muted">{does(member.roles, member.runs)}{member.note !== '' ? `; ${member.note}` : ''}</td>
          <td class="wide">{#if member.region !== ''}<a href="/machines?region={member.region}">{member.region}</a>{:else}–{/if}</td>
          <td class="wide mono">{member.address || '–'}</td>
          <td class="right numbers muted">{member.self ? 'local' : `${member.state === 'dead' && member.rttUs > 0 ? 'last ' : ''}${rtt(member.rttUs)}`}</td>
        </tr>
      {:else}
        <tr><td colspan="6" class="muted">{live.members.length === 0 ? 'No nodes are known yet.' : `No node matches “${route.get('q')}”.`}</td></tr>
      {/each}
    </tbody>
  </table>
{:else}
  {const look = $derived(memberLook(one))}
  <Needs all={trouble.all.filter((each) => each.subject?.name === one.name && each.view === 'members').map((each) => ({ ...each, act: 'All nodes', href: '/members' }))} />
  <section class="one" data-member={one.name} aria-label={one.name}>
    <dl class="facts">
      <div><dt>Name</dt><dd><strong>{one.name}</strong>{one.self ? ', this node' : ''}</dd></div>
      <div><dt>State</dt><dd><span class="tag"><Shape tone={look.tone} />{look.word}</span></dd></div>
      <div><dt>Since</dt><dd class="numbers" title={stamp(one.sinceMs)}>{one.sinceMs > 0 ? `${age(live.now - one.sinceMs)} ago` : '–'}</dd></div>
      <div><dt>Roles</dt><dd>{does(one.roles, one.runs)}</dd></div>
      <div><dt>Region</dt><dd>{#if one.region !== ''}<a href="/machines?region={one.region}">{one.region}</a>{:else}–{/if}</dd></div>
      <div><dt>Address</dt><dd class="mono">{one.address || '–'}</dd></div>
      <div><dt>Round trip</dt><dd class="numbers">{one.self ? 'local' : rtt(one.rttUs)}</dd></div>
      <div><dt>Slices</dt><dd class="mono">{slicesOf(live.members, one).map((slice) => `${slice.slice} (epoch ${slice.epoch})`).join(', ') || '–'}</dd></div>
      <div><dt>Version</dt><dd class="numbers">{one.version || '–'}, generation {one.generation}</dd></div>
      {#if one.note !== ''}<div><dt>Note</dt><dd>{one.note}</dd></div>{/if}
    </dl>
    {#if one.state === 'dead'}
      <p class="muted">If the machine is up, start its node with <code>sudo systemctl start flynode</code></p>
    {/if}
    <p><a href="/members">All nodes</a></p>
  </section>
{/if}
<p class="same">Command line: <code>flyrpc members</code></p>

<style>
  .loud {
    font-weight: 600;
  }
  .one {
    display: grid;
    gap: var(--s4);
    max-width: 640px;
    margin-top: var(--s5);
  }
  @media (max-width: 760px) {
    .wide {
      display: none;
    }
  }
</style>
