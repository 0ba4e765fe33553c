<!-- LastDeploy - the live release: when it was deployed, by whom, from what, and what it changed. -->
<script lang="ts">
  import { age, stamp } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import Summary from '../parts/Summary.svelte'
  import Follows from './Follows.svelte'
  import type { Page } from './page.svelte'

  let { page }: { page: Page } = $props()

  const events = $derived(page.detail?.history.filter((one) => one.release === page.detail?.release) ?? [])
  const deployed = $derived(events.find((one) => one.type === 'app_deployed'))
  const by = $derived(events.find((one) => one.by !== null)?.by)
</script>

<section class="sect" aria-labelledby="deploy-title" data-last-deploy>
  <div class="bar"><h2 id="deploy-title">Last deploy</h2><a href="/app/{page.name}?tab=releases" data-in-place>All releases</a></div>
  <ul class="items">
    <li>
      <div class="what">
        <span>
          <strong>Release {page.detail?.release}</strong>
          {#if deployed !== undefined}<span class="muted" title={stamp(Date.parse(deployed.time))}>· {age(live.now - Date.parse(deployed.time))} ago{by ? `, by ${by}` : ''}</span>{/if}
        </span>
        {#if page.detail?.source}<span class="muted small">{page.detail.source}</span>{/if}
        <Follows {page} />
        {#if page.detail?.release !== 1}<Summary source={deployed} />{/if}
      </div>
    </li>
  </ul>
</section>
