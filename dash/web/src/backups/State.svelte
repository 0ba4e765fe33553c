<!-- State - one line about the cluster's backups, or why their state is unknown. -->
<script lang="ts">
  import type { Resource } from '../lib/resource.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Status } from './types'
  import { statusLook } from './words'

  let { status }: { status: Resource<Status> } = $props()

  const look = $derived(status.error !== '' ? { tone: 'warn' as const, word: `The state of the backups is unknown: ${status.error}` } : status.value === null ? null : statusLook(status.value))
</script>

<ul class="items" aria-live="polite">
  <li class="marked" data-backups={look?.tone}>
    {#if look === null}<span class="muted">Loading…</span>{:else}
      <Shape tone={look.tone} />
      <div class="what">
        <span>{look.word}</span>
        {#if status.error === '' && status.value?.running_on}<span class="muted small">Node {status.value.running_on} is running a backup, a check or a restore.</span>{/if}
      </div>
    {/if}
  </li>
</ul>
