<!-- VmTable - VMs as rows; on a small screen each has its name, and the rest below that. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { age, bytes } from '../lib/format'
  import { clock, endOf } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { cpuText, vmLook, vmReason, whyText } from '../lib/status'
  import { vmTrouble } from '../lib/trouble'
  import Shape from './Shape.svelte'

  interface Props {
    vms: readonly Vm[]
    /** Said while there are none. */
    none: string
    /** All are on one machine, which the page around them names. */
    together?: boolean
    /** With ids, and why one is unwell. */
    full?: boolean
    /** With a button that asks for this. */
    ondestroy?: (vm: Vm) => void
  }
  let { vms, none, together = false, full = false, ondestroy }: Props = $props()

  const mayDestroy = $derived(live.has('destroy'))
  const columns = $derived(5 + (full || together ? 1 : 0) + (together ? 0 : 1) + (ondestroy === undefined ? 0 : 1))
</script>

<div class="frame">
<table class="rows">
  <thead>
    <tr>
      <th scope="col">Name</th><th scope="col" class="wide state">State</th>
      {#if !together}<th scope="col" class="wide on">Machine</th>{/if}
      <th scope="col" class="wide owner">Owner</th>
      {#if full || together}<th scope="col" class="wide ends">Ends</th>{/if}
      <th scope="col" class="wide roomy right size">Size</th><th scope="col" class="wide roomy right age">Age</th>
      {#if ondestroy !== undefined}<th scope="col" class="wide end"><span class="hidden-text">Destroy</span></th>{/if}
    </tr>
  </thead>
  <tbody>
    {#each vms as vm (vm.id)}
      {const unwell = $derived(vmTrouble(vm))}
      {const tone = $derived(unwell?.tone ?? vmLook(vm.state, vmReason(vm)).tone)}
      {const word = $derived(unwell?.word ?? vmLook(vm.state, vmReason(vm)).word)}
      {const why = $derived(full && unwell !== null ? whyText(vm) : '')}
      {const endMs = $derived(endOf(vm) ?? Infinity)}
      {const end = $derived(endMs !== Infinity ? clock(endMs, live.now) : vm.terms?.held ? 'held' : '')}
      <tr data-vm={vm.id}>
        <td>
          <span class="who">
            <a class="name cut" href="/vm/{vm.id}" title={vm.name}>{vm.name || vm.id}</a>{#if full}<span class="mono muted small">{vm.id}</span>{/if}
          </span>
          <span class="below muted small">
            <span class={['tag', { loud: unwell !== null }]}><Shape {tone} />{word}</span>
            {#if !together}<span class="cut">{vm.machine}</span>{/if}<span class="numbers">{bytes(vm.memory)}, {age(live.now - vm.createdMs)}</span>
          </span>
          <span class="below muted small"><span class="cut">{vm.subject}{endMs === Infinity ? '' : `, until ${end}`}</span></span>
          {#if why !== ''}<span class="muted small cut" title={why}>{why}</span>{/if}
        </td>
        <td class="wide"><span class={['tag', { loud: unwell !== null }]}><Shape {tone} />{word}</span></td>
        {#if !together}<td class="wide"><a class="plain cut" href="/machine/{vm.machine}" title={vm.machine}>{vm.machine}</a></td>{/if}
        <td class="wide"><span class="cut" title={vm.subject}>{vm.subject}</span></td>
        {#if full || together}<td class="wide numbers muted">{end}</td>{/if}
        <td class="wide roomy right numbers muted">{cpuText(vm)}, {bytes(vm.memory)}</td>
        <td class="wide roomy right numbers muted">{age(live.now - vm.createdMs)}</td>
        {#if ondestroy !== undefined}
          <td class="wide right">
            <button
              class="button slim"
              disabled={!mayDestroy}
              title={mayDestroy ? undefined : 'This token lacks the scope "destroy".'}
              onclick={() => ondestroy(vm)}
              aria-label="Destroy {vm.name || vm.id}">Destroy…</button
            >
          </td>
        {/if}
      </tr>
    {:else}
      <tr><td colspan={columns} class="muted">{none}</td></tr>
    {/each}
  </tbody>
</table>
</div>

<style>
  table {
    table-layout: fixed;
  }
  .state {
    width: 116px;
  }
  .on {
    width: 130px;
  }
  .owner,
  .ends {
    width: 104px;
  }
  .frame {
    container-type: inline-size;
  }
  @container (max-width: 640px) {
    .roomy {
      display: none;
    }
  }
  @container (max-width: 960px) {
    table:has(.end) .roomy {
      display: none;
    }
  }
  .size {
    width: 164px;
  }
  .age {
    width: 68px;
  }
  .end {
    width: 104px;
  }
  .who {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
  }
  .below {
    display: none;
  }
  .loud {
    color: var(--text);
    font-weight: 600;
  }
  .plain {
    color: var(--soft);
    text-decoration: none;
  }
  .plain:hover {
    color: var(--link);
  }
  @media (max-width: 760px) {
    .wide,
    th {
      display: none;
    }
    .rows tbody td {
      padding: 11px 0;
    }
    .rows tr:first-child td {
      border-top: 1px solid var(--line);
    }
    .below {
      display: flex;
      gap: var(--s3);
      margin-top: 2px;
    }
    .below > :last-child {
      white-space: nowrap;
    }
  }
</style>
