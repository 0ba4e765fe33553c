<!-- ClusterAudience - who reaches the ports that the cluster assigns to apps. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { audience, AUDIENCE_MS } from '../lib/audience.svelte'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import AudienceQuestion from './AudienceQuestion.svelte'

  const TEXTS = {
    everyone: 'The ports that the cluster assigns to apps accept everyone who can reach a node.',
    lan: 'The ports that the cluster assigns to apps accept only the LAN, unless an app is opened to everyone.',
  }
  const now = $derived(audience.error === '' ? audience.value?.automatic_ports : undefined)
  let question: AudienceQuestion

  onMount(() => audience.watch(AUDIENCE_MS))
</script>

<section class="sect" aria-labelledby="audience-title" data-cluster-audience={now}>
  <div class="bar">
    <h2 id="audience-title">Automatic ports</h2>
    <span class="acts end">
      <Act class="slim" denied={denial(live.who, 'admin') || (now === undefined ? 'The setting is unknown.' : '')} onpress={() => question.open()} data-limit>{now === 'lan' ? 'Open to everyone…' : 'Limit to the LAN…'}</Act>
    </span>
  </div>
  <ul class="items"><li class={{ muted: now === undefined }}>{now === undefined ? audience.error || 'Loading…' : TEXTS[now]}</li></ul>
</section>
<AudienceQuestion bind:this={question} />
