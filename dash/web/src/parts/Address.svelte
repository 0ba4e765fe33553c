<!-- Address - where clients reach an app: a link if a browser can open it. -->
<script lang="ts">
  import type { App } from '../lib/apps'

  let { app }: { app: App } = $props()
</script>

{#if app.url !== ''}
  <a class="cut" href={app.url} target="_blank" rel="noreferrer" title={app.url} data-url>{app.url.replace(/^https?:\/\/|\/$/g, '')}</a>
{:else if app.ports !== ''}
  <span class="cut muted numbers" title={app.ports} data-ports>{app.ports}</span>
{/if}
