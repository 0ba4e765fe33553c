<!-- AppliedFile - what has come of an uploaded machines file, and why some of its rows have no machine yet. -->
<script lang="ts">
  import { count, plural } from '../lib/format'
  import { countsText, STAYING, waitingText, type Applied } from '../lib/machines-file'
  import HoldingList from './HoldingList.svelte'

  let { applied, onclose }: { applied: Applied; onclose: () => void } = $props()

  const { peers, waiting } = $derived(applied)
  const rows = $derived(applied.waiting_rows ?? [])
</script>

<div class={['note', { warn: waiting !== 0 || rows.length > 0 }]} data-applied>
  <div role="status">
    <p>
      <strong>The machines file is stored: {countsText(applied)}.</strong>
      {#if peers === null}
        The cluster has not said whether its peers have taken up the rows.
      {:else}
        {Object.entries(peers).map(([peer, machines]) => `${peer} has ${count(machines)}`).join(', ')}.
      {/if}
    </p>
    {#if waiting}<p>{plural(waiting, 'row')} {waiting === 1 ? 'has' : 'have'} no machine yet.</p>{/if}
    {#each rows as row, i (i)}<p>{waitingText(row)}</p>{/each}
    <div class="staying"><HoldingList heading={STAYING} all={applied.holdings} /></div>
  </div>
  <button class="button slim" onclick={onclose}>Dismiss</button>
</div>

<style>
  .note {
    display: flex;
    align-items: start;
    justify-content: space-between;
    gap: var(--s3);
    margin-bottom: var(--s4);
    overflow-wrap: anywhere;
  }
  p + p,
  .staying:not(:empty) {
    margin-top: var(--s1);
  }
  button {
    flex: none;
  }
</style>
