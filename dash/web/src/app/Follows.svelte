<!-- Follows - the branch whose commits the cluster deploys, and why the last one failed. -->
<script lang="ts">
  import type { Page } from './page.svelte'

  let { page }: { page: Page } = $props()

  const follow = $derived(page.detail?.follow ?? null)
</script>

{#if follow !== null}
  <span class="small" data-follows>
    Follows {follow.branch ?? 'the default branch'} of {follow.url}{follow.by === null ? '' : `, as ${follow.by}`}{page.app?.stopped ? '. No commit is deployed while the app is stopped' : ''}.
  </span>
  {#if follow.failure !== null}<span class="note warn small">{follow.commit === null ? 'The branch' : `Commit ${follow.commit.slice(0, 7)}`} was not deployed: {follow.failure}</span>{/if}
{/if}

<style>
  span {
    overflow-wrap: anywhere;
  }
</style>
