<!-- Starts - tells in a dialog that its deploy starts a stopped app. -->
<script lang="ts">
  import type { App } from '../lib/apps'

  let { app }: { app: App | null | undefined } = $props()
</script>

{#if app?.stopped}<p class="note warn" data-starts>{app.name} is stopped, and this deploy starts it.</p>{/if}
