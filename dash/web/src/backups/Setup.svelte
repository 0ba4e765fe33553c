<!-- Setup - the dialog that turns backups on, or changes their settings. The page forgets the secrets when it closes. -->
<script lang="ts">
  import { reasonOf, type Json } from '../lib/api'
  import { live } from '../lib/live.svelte'
  import Command from '../parts/Command.svelte'
  import Question from '../parts/Question.svelte'
  import { activity } from './jobs.svelte'
  import type { Settings } from './types'
  import { kindOf, sameRepository, variablesFor } from './words'

  let { ondone }: { ondone: () => void } = $props()

  const HOUR_S = 3600
  const PERIODS = { last: 'Newest', daily: 'Daily', weekly: 'Weekly', monthly: 'Monthly' } as const
  type Period = keyof typeof PERIODS

  let question: Question
  let before = $state.raw<Settings | null>(null)
  let repository = $state('')
  let node = $state('')
  let generated = $state('')
  let exists = $state(false)
  let password = $state('')
  let env = $state<Record<string, string>>({})
  let sshKey = $state('')
  let knownHosts = $state('')
  let cacert = $state('')
  /** An empty field leaves the setting to the cluster. */
  let hours = $state<number | null>(null)
  let keep = $state<Partial<Record<Period, number | null>>>({})

  const location = $derived(repository.trim())
  const kind = $derived(kindOf(location))
  const same = $derived(before !== null && sameRepository(location, before.repository))
  const holders = $derived([...new Set([...live.members.filter((one) => one.roles.split(',').includes('admit')).map((one) => one.name), before?.node ?? ''])].filter((one) => one !== ''))

  export function open(settings: Settings | null): void {
    before = settings
    repository = settings?.repository ?? ''
    node = settings?.node ?? (kind === 'directory' ? 'any' : holders.includes(live.node.name) ? live.node.name : (holders[0] ?? ''))
    hours = settings === null ? null : settings.interval_s / HOUR_S
    keep = { ...settings?.keep }
    exists = false
    generated = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('')
    question.open()
  }
  function forget(): void {
    repository = generated = password = sshKey = knownHosts = cacert = ''
    env = {}
  }
  function given(fields: Json): Json {
    return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== '' && value !== null && value !== undefined))
  }
  async function submit(): Promise<string> {
    const body = given({
      repository: location,
      node: kind === 'directory' ? node : '',
      password: same || exists ? password : generated,
      env: given(Object.fromEntries(variablesFor(kind).map(({ name }) => [name, env[name]?.trim()]))),
      ...(kind === 'sftp' ? { ssh_key: sshKey.trim(), known_hosts: knownHosts.trim() } : kind === 'directory' ? {} : { cacert: cacert.trim() }),
      interval_s: hours === null ? null : Math.round(hours * HOUR_S),
      ...Object.fromEntries(Object.entries(keep).map(([period, count]) => [`keep_${period}`, count])),
    })
    const texts = { doing: 'Setting up backups', done: 'Backups are set up. Keep the password outside the cluster: no backup can be restored without it.' }
    const error = await activity.start(texts, 'PUT', '', body).then(({ ended }) => ended, reasonOf)
    if (error === '') {
      forget()
      ondone()
    }
    return error
  }
</script>

<Question bind:this={question} title={before === null ? 'Set up backups' : 'Change the backup settings'} verb={before === null ? 'Set up backups' : 'Save the settings'} {submit} onclose={forget}>
  <label>
    Repository
    <input class="field mono" required pattern={String.raw`\s*(/|sftp:|s3:|b2:|azure:|rest:).+`} title="An absolute path, or a location that begins with sftp:, s3:, b2:, azure: or rest:" placeholder="/mnt/backup/flylight" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={repository} data-repository />
    <span class="muted small">A directory on a node, <code>sftp:USER@HOST:/PATH</code>, <code>s3:HOST/BUCKET</code>, <code>b2:BUCKET:PATH</code>, <code>azure:CONTAINER:/PATH</code> or <code>rest:URL</code></span>
  </label>
  {#if kind === 'directory'}
    <label>
      Node with the directory
      <select class="field" bind:value={node}>
        {#each holders as name (name)}<option value={name}>{name}</option>{/each}
        <option value="any">Any: every node mounts it</option>
      </select>
    </label>
  {:else if kind === 'sftp'}
    <label>SSH private key, without a passphrase <textarea class="field mono" rows="3" required={!same} placeholder={same ? 'unchanged' : ''} autocomplete="off" spellcheck="false" bind:value={sshKey}></textarea></label>
  {/if}
  {#each variablesFor(kind) as { name, label, secret, optional } (name)}
    <label>{label} <input class="field mono" type={secret ? 'password' : 'text'} required={!same && !optional} placeholder={same ? 'unchanged' : ''} autocomplete={secret ? 'new-password' : 'off'} autocapitalize="off" spellcheck="false" bind:value={env[name]} /></label>
  {/each}

  {#if !same}<label class="check"><input type="checkbox" bind:checked={exists} data-exists /> The repository exists, and I have its password</label>{/if}
  {#if same || exists}
    <label>The repository's password <input class="field mono" type="password" required={!same} placeholder={same ? 'unchanged' : ''} autocomplete="new-password" bind:value={password} data-password /></label>
  {:else}
    <div class="password" data-generated>
      <span>The new repository's password, shown only now</span>
      <Command text={generated} />
    </div>
  {/if}
  {#if !same}
    <p class="note warn small">
      <strong>Keep the password outside the cluster:</strong> no backup can be restored without it. Anybody who has both the password and the repository has all data, secrets and keys of the cluster.
    </p>
    {#if !exists}<label class="check"><input type="checkbox" required data-stored /> I have stored the password</label>{/if}
  {/if}

  <details open={before !== null}>
    <summary>Schedule and further settings</summary>
    <div class="form">
      <label>Hours between backups <input class="field" type="number" min="0.002" max="8784" step="any" placeholder={before === null ? 'default' : 'unchanged'} bind:value={hours} data-hours /></label>
      <fieldset>
        <legend>Backups to keep</legend>
        {#each Object.entries(PERIODS) as [period, label] (period)}
          <label class="small">{label} <input class="field" type="number" min={period === 'last' ? 1 : 0} max="10000" placeholder={before === null ? 'default' : 'unchanged'} bind:value={keep[period as Period]} /></label>
        {/each}
      </fieldset>
      {#if kind === 'sftp'}
        <label>The server's lines of known_hosts <textarea class="field mono" rows="2" placeholder={same ? 'unchanged' : 'default: trust the first key'} spellcheck="false" bind:value={knownHosts}></textarea></label>
      {:else if kind !== 'directory' && kind !== ''}
        <label>The server's CA certificate <textarea class="field mono" rows="2" placeholder={same ? 'unchanged' : 'optional'} spellcheck="false" bind:value={cacert}></textarea></label>
      {/if}
    </div>
  </details>
</Question>

<style>
  .password {
    display: grid;
    gap: var(--s1);
  }
  strong {
    font-weight: 600;
  }
  summary {
    width: fit-content;
    color: var(--link);
    cursor: pointer;
  }
  details > .form {
    margin-top: var(--s3);
  }
  fieldset {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--s2);
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  legend {
    margin-bottom: var(--s1);
    padding: 0;
  }
</style>
