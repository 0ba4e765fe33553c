<!-- Data - an app's volumes and the apps that it links to, with their backups, and the dialog that adds a private database. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { apps } from '../lib/apps.svelte'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import { vms } from '../lib/vms.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import Steps from '../parts/Steps.svelte'
  import VolumeFacts from '../parts/VolumeFacts.svelte'
  import { DATABASE_KINDS as KINDS } from './databases'
  import type { Page } from './page.svelte'
  import ProcessSelect from './ProcessSelect.svelte'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  let question: Question
  let kind = $state<keyof typeof KINDS>('postgres')
  let name = $state('')
  let variable = $state('')
  let process = $state('')

  const links = $derived(page.config.value?.links ?? [])
  const owner = $derived(page.app?.owner ?? '')
  const blocked = $derived(page.blocked('change') || (owner === live.who?.subject ? '' : `Only the owner, ${owner}, can add a database.`))

  $effect(() => (links.length > 0 ? untrack(() => apps.watch()) : undefined))

  function ask(): void {
    name = variable = process = ''
    question.open()
  }
  function add(more: object): Promise<string> {
    const given = Object.entries({ name, variable, process }).filter(([, value]) => value !== '')
    return page.change(`Adding ${KINDS[kind].title}…`, 'POST', `${page.path}/databases`, { kind, ...Object.fromEntries(given), ...more })
  }
</script>

<section class="sect" aria-labelledby="databases-title" data-list="databases">
  <div class="bar">
    <h2 id="databases-title">Data</h2>
    <span class="acts end"><Act class="slim" denied={blocked} onpress={ask} data-add>Add a database…</Act></span>
  </div>
  <ul class="items">
    {#if page.app?.hasVolumes && page.detail?.may_change}<li><div class="what"><VolumeFacts app={page.name} /></div></li>{/if}
    {#each links as link (link)}
      {const app = $derived(apps.all.find((one) => one.name === link))}
      {const missing = $derived(app === undefined && apps.loaded && vms.loaded && !vms.more && !vms.all.some((vm) => vm.name === link))}
      <li data-linked={link}>
        <div class="what">
          <span class="linked">
            {#if app === undefined}<strong>{link}</strong>{:else}<a href="/app/{link}">{link}</a>{/if}
            {#if app !== undefined}<span class="tag small"><Shape tone={app.look.tone} />{app.look.word}</span>
            {:else if missing}<span class="tag small"><Shape tone="warn" />not found</span>{/if}
          </span>
          {#if app?.hasVolumes && denial(live.who, 'run', app) === ''}<VolumeFacts app={link} />{/if}
        </div>
      </li>
    {:else}
      {#if page.denied('run') !== '' || !page.app?.hasVolumes}
        <li class="muted">{page.denied('run') || page.config.error || (page.config.value === null ? 'Loading…' : 'The app has no volume and no database.')}</li>
      {/if}
    {/each}
  </ul>
</section>

<Question bind:this={question} cause={page.cause} title="Add a database to {page.name}" verb="Add {KINDS[kind].title}" submit={add}>
  <Starts app={page.app} />
  <label>
    Kind
    <select class="field" bind:value={kind} data-kind>
      {#each Object.entries(KINDS) as [value, { title }] (value)}<option {value}>{title}</option>{/each}
    </select>
  </label>
  <label>Name of the database's app <input class="field" pattern="[a-z0-9]([a-z0-9\-]*[a-z0-9])?" placeholder="{page.name}-{kind}" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={name} data-name /></label>
  <label>Secret for its URL <input class="field mono" pattern="[A-Za-z_]\w*" placeholder={KINDS[kind].variable} autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={variable} /></label>
  {#if page.config.value?.compose}<ProcessSelect {page} bind:value={process} all="All processes" />{/if}
  <p class="muted small">The database is a private app with a volume and a generated password. {page.name} then {page.app?.stopped || page.app?.pending ? 'has the secret at its next start' : 'restarts with the secret'}.</p>
  {#if page.doing !== ''}<Steps notices={page.progress?.notices ?? []} state="running" />{/if}
</Question>

<style>
  .linked {
    display: flex;
    justify-content: space-between;
    gap: var(--s3);
  }
</style>
