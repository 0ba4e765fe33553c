<!-- Variables - an app's environment variables, and its secrets, whose values can be written but never read. -->
<script lang="ts">
  import { plural } from '../lib/format'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import { remarks, variablesOf } from './lines.svelte'
  import type { Page } from './page.svelte'
  import ProcessSelect from './ProcessSelect.svelte'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  interface Row {
    readonly name: string
    readonly value: string | null
    readonly persistent: boolean
    readonly processes: string[]
  }
  type Kind = 'env' | 'secrets'
  const LIST = 'The list'
  const NOUN = { env: 'variable', secrets: 'secret' }

  const processes = $derived(page.config.value?.processes ?? [])
  const compose = $derived(page.config.value?.compose ?? false)
  const andDeploy = $derived(page.app?.pending ? '' : ' and deploy')
  const blocked = $derived(page.blocked('change'))
  let setting: Question
  let pasting: Question
  let removing: Question
  let kind = $state<Kind>('env')
  let known = $state(false)
  /** The page does not have the value of the row that is being changed. */
  let isHidden = $state(false)
  let name = $state('')
  let value = $state('')
  let process = $state('')

  /** Processes that have the same value share a row. */
  function rowsOf(of: Kind): Row[] {
    const rows: Record<string, Row> = {}
    for (const one of processes) {
      for (const entry of of === 'env' ? one.env : one.secrets.map((secret) => ({ name: secret, value: null, persistent: true }))) {
        ;(rows[JSON.stringify(entry)] ??= { ...entry, processes: [] }).processes.push(one.name)
      }
    }
    return Object.values(rows).sort((a, b) => (a.name < b.name ? -1 : 1))
  }
  function ask(question: Question, of: Kind, row?: Row): void {
    kind = of
    known = row !== undefined
    isHidden = row?.value === null
    name = row?.name ?? ''
    value = row?.value ?? ''
    process = !compose || row === undefined || row.processes.length === processes.length ? '' : (row.processes[0] ?? '')
    question.open()
  }
  /** Those of the names that a save would replace. */
  function existing(names: readonly string[]): string[] {
    const chosen = processes.filter((one) => process === '' || one.name === process)
    const all = chosen.flatMap((one) => [...one.env.map((entry) => entry.name), ...(kind === 'secrets' ? one.secrets : [])])
    return [...new Set(names)].filter((one) => all.includes(one))
  }
  async function paste(more: object): Promise<string> {
    const set = await variablesOf(LIST, value)
    if (Object.keys(set).length > 0) {
      return send({ set, ...more })
    }
    const error = `The list sets no ${NOUN[kind]}. ${remarks[LIST] ?? ''}`
    remarks[LIST] = ''
    return error
  }
  function send(body: object): Promise<string> {
    return page.change(`Changing the ${NOUN[kind]}s…`, 'POST', `${page.path}/${kind}`, { ...body, ...(process === '' ? {} : { process }) })
  }
</script>

{#snippet list(of: Kind, title: string, note: string)}
  {const rows = $derived(rowsOf(of))}
  <section class="sect" aria-labelledby="{of}-title" data-list={of}>
    <div class="bar">
      <h2 id="{of}-title">{title}</h2>
      <span class="muted small">{note}</span>
      <span class="acts end">
        <Act class="slim" denied={blocked} onpress={() => ask(pasting, of)} aria-label="Paste several {NOUN[of]}s" data-paste>Paste…</Act>
        <Act class="slim" denied={blocked} onpress={() => ask(setting, of)} data-add>Add a {NOUN[of]}…</Act>
      </span>
    </div>
    <ul class="items">
      {#each rows as row (`${row.name} ${row.processes.join()}`)}
        <li data-variable={row.name}>
          <div class="what">
            <strong class="mono">{row.name}</strong>
            {#if row.value !== null}<code class="value">{row.value || '""'}</code>
            {:else if of === 'env'}<span class="muted small">The value is hidden because it contains a secret.</span>{/if}
            {#if processes.length > 1 || !row.persistent}
              <span class="muted small">
                {[
                  ...(processes.length === 1 ? [] : [row.processes.length === processes.length ? `in all ${plural(processes.length, 'process', 'processes')}` : `in ${row.processes.join(', ')}`]),
                  ...(row.persistent ? [] : ['set by the deploy']),
                ].join(', ')}
              </span>
            {/if}
          </div>
          {#if page.database?.passwords.some((one) => one === row.name)}
            <span class="muted small">The server uses this password. See <code>flyrpc databases password</code>.</span>
          {:else}
            <div class="acts">
              <Act class="slim" denied={blocked} onpress={() => ask(setting, of, row)} aria-label="{of === 'env' ? 'Edit' : 'Replace'} {row.name}" data-edit>{of === 'env' ? 'Edit…' : 'Replace…'}</Act>
              <Act class="slim" denied={blocked} onpress={() => ask(removing, of, row)} aria-label="Remove {row.name}" data-remove>Remove…</Act>
            </div>
          {/if}
        </li>
      {:else}
        <li class="muted">{page.denied('run') || page.config.error || (page.config.value === null ? 'Loading…' : `No ${NOUN[of]}s.`)}</li>
      {/each}
    </ul>
  </section>
{/snippet}

{#snippet replaces(names: readonly string[])}
  {const found = $derived(existing(names))}
  {#if found.length > 0}<p class="note warn" role="status" data-replaces>This replaces the present value of {found.join(', ')}.</p>{/if}
{/snippet}

{@render list('env', 'Variables', 'each change deploys a new release')}
{@render list('secrets', 'Secrets', 'the dashboard never shows their values')}

<Question bind:this={setting} title={known ? `Change ${name}` : `Add a ${NOUN[kind]}`} verb="Save{andDeploy}" cause={page.cause} submit={(more) => send({ set: { [name]: value }, ...more })} onclose={() => (value = '')}>
  <Starts app={page.app} />
  {#if !known}<label>Name <input class="field mono" required autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={name} data-name /></label>{/if}
  {@render replaces(known ? [] : [name])}
  {#if isHidden && kind === 'env'}<p>The present value is hidden because it contains a secret. Enter the whole new value, or cancel to keep it.</p>{/if}
  <label>
    {isHidden ? 'New value' : 'Value'}
    <textarea class="field mono" rows="2" required={isHidden || kind === 'secrets'} autocomplete="off" autocapitalize="off" spellcheck="false" bind:value data-value></textarea>
  </label>
  {#if compose}<ProcessSelect {page} bind:value={process} all="All processes" />{/if}
  <p class="muted small">Later deploys keep this value.</p>
</Question>
<Question bind:this={pasting} title="Set several {NOUN[kind]}s" verb="Save{andDeploy}" cause={page.cause} submit={paste} onclose={() => (value = '')}>
  <Starts app={page.app} />
  <label>One NAME=value per line <textarea class="field mono" rows="8" required autocomplete="off" autocapitalize="off" spellcheck="false" bind:value></textarea></label>
  {@render replaces(value.match(/\w+(?=\s*=)/g) ?? [])}
  {#if compose}<ProcessSelect {page} bind:value={process} all="All processes" />{/if}
  <p class="muted small">The rules are those of a .env file. A # after a space begins a comment, and single quotes keep a value unchanged.</p>
</Question>
<Question bind:this={removing} title="Remove {name}?" verb="Remove{andDeploy}" danger cause={page.cause} submit={(more) => send({ unset: [name], ...more })}>
  <Starts app={page.app} />
  <p>{kind === 'env' ? "If the app's files or image set this variable, the next deploy sets it again." : 'A rollback does not restore a secret.'}</p>
  {#if compose}<ProcessSelect {page} bind:value={process} all="All processes" />{/if}
</Question>

<style>
  .value {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 8;
    line-clamp: 8;
    overflow: hidden;
    white-space: pre-wrap;
  }
</style>
