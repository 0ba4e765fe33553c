<!-- Ports - the ports that every edge publishes for an app. -->
<script lang="ts">
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import type { Page } from './page.svelte'
  import ProcessSelect from './ProcessSelect.svelte'
  import type { Published } from './types'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  const blocked = $derived(page.blocked('change'))
  let adding: Question
  let removing: Question
  let port = $state<number | null>(null)
  let target = $state<number | null>(null)
  let protocol = $state('tcp')
  let process = $state('')

  function ask(question: Question, one?: Published): void {
    port = one?.port ?? null
    target = null
    protocol = one?.protocol ?? 'tcp'
    process = one?.process ?? page.detail?.processes[0]?.name ?? ''
    question.open()
  }
  const send = (body: object): Promise<string> => page.change('Changing the ports…', 'POST', `${page.path}/ports`, { process, ...body })
</script>

<section class="sect" aria-labelledby="ports-title" data-list="ports">
  <div class="bar">
    <h2 id="ports-title">Ports</h2>
    <span class="muted small">published on every edge</span>
    <Act class="slim end" denied={blocked} onpress={() => ask(adding)} data-add>Publish a port…</Act>
  </div>
  {#each page.detail?.address_warnings ?? [] as warning, i (i)}<p class="note warn">{warning}</p>{/each}
  <ul class="items">
    {#if page.detail?.port}
      <li><div class="what"><strong class="numbers">{page.detail.port}/tcp</strong><span class="muted small">The cluster assigned this port to the main process.</span></div></li>
    {/if}
    {#each page.detail?.published ?? [] as one (`${one.port}/${one.protocol}`)}
      <li data-port={one.port}>
        <div class="what"><strong class="numbers">{one.port}/{one.protocol}</strong><span class="muted small">to port {one.target} of {one.process}, {one.audience === 'machine' ? 'only on 127.0.0.1' : 'open to everyone'}</span></div>
        <div class="acts"><Act class="slim" denied={blocked} onpress={() => ask(removing, one)} aria-label="Unpublish {one.port}/{one.protocol}" data-remove>Unpublish…</Act></div>
      </li>
    {:else}
      {#if !page.detail?.port}<li class="muted">{page.detail?.private ? 'The app is private.' : 'No published ports.'}</li>{/if}
    {/each}
  </ul>
</section>

<Question bind:this={adding} title="Publish a port" verb="Publish and deploy" cause={page.cause} submit={(more) => send({ publish: [`${port}:${target ?? port}/${protocol}`], ...more })}>
  <Starts app={page.app} />
  <label>Port on the edges <input class="field" type="number" min="1" max="65535" required bind:value={port} /></label>
  <label>Port in the container <input class="field" type="number" min="1" max="65535" placeholder="the same" bind:value={target} /></label>
  <label>Protocol <select class="field" bind:value={protocol}><option value="tcp">TCP</option><option value="udp">UDP</option></select></label>
  <ProcessSelect {page} bind:value={process} />
  <p class="muted small">Anyone who can reach an edge can connect to a new port. A port on 127.0.0.1 stays there.</p>
</Question>
<Question bind:this={removing} title="Unpublish port {port}/{protocol}?" verb="Unpublish and deploy" danger cause={page.cause} submit={(more) => send({ unpublish: [`${port}/${protocol}`], ...more })}>
  <Starts app={page.app} />
  <p>If the app's files publish this port, the next deploy publishes it again.</p>
</Question>
