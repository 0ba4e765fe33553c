<!-- Protection - whether an app survives the loss of a host, and the dialog for `flyrpc protect`. ?protect=1 opens the dialog. -->
<script lang="ts">
  import { tick, untrack } from 'svelte'
  import { live } from '../lib/live.svelte'
  import { route } from '../lib/route.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'
  import type { Page } from './page.svelte'
  import { choiceOf, requestOf, restartText, type Mode } from './protection'
  import { protectionLook } from './volumes'

  let { page }: { page: Page } = $props()

  const { name, detail, app } = $derived(page)
  const protection = $derived(detail?.protection ?? null)
  const look = $derived(detail === null ? null : protectionLook(detail))
  /** Of a database: the app that it is protected with. Otherwise empty. */
  const protector = $derived(detail?.protected_with ?? (protection === null ? (app?.databaseOf ?? '') : ''))
  const mayLower = $derived(app?.owner === live.who?.subject || live.has('admin'))
  const processes = $derived(app?.stopped ? [] : (detail?.processes ?? []))
  const stateful = $derived([
    ...processes.filter((one) => one.volumes.length > 0 && one.desired !== 0).map((one) => (processes.length > 1 ? `${name}/${one.name}` : name)),
    ...(app?.databases ?? []),
  ])
  let question: Question
  let before = $state.raw(choiceOf(null))
  let chosen = $state(choiceOf(null))
  const lowers = (mode: Mode): boolean => mode === 'off' || (mode === 'intervals' && before.mode === 'sync')

  function ask(): void {
    before = choiceOf(protection)
    chosen = { ...before, mode: before.mode === 'off' ? 'intervals' : before.mode }
    question.open()
  }
  const submit = (): Promise<string> => page.change(`Changing the protection of ${name}…`, 'POST', `${page.path}/protection`, requestOf(before, chosen))

  $effect(() => {
    if (route.get('protect') !== '' && protector === '' && page.blocked('run') === '') {
      untrack(() => route.set('protect', ''))
      void tick().then(ask)
    }
  })
</script>

{#snippet option(mode: Mode, title: string, text: string)}
  <label class="check">
    <input type="radio" name="protection" value={mode} disabled={lowers(mode) && !mayLower} bind:group={chosen.mode} />
    <span>{title}<br /><span class="muted small">{text}</span></span>
  </label>
{/snippet}

<section class="sect" aria-labelledby="protection-title">
  <div class="bar">
    <h2 id="protection-title">Protection</h2>
    <span class="acts end">
      {#if protector === ''}
        <Act class="slim" denied={page.blocked('run')} onpress={ask} data-protect>{protection === null ? 'Protect…' : 'Change…'}</Act>
      {:else if page.denied('run') === ''}
        <a class="small" href="/app/{protector}?protect=1">{protection === null ? 'Protect' : 'Change'} it together with {protector}</a>
      {/if}
    </span>
  </div>
  <ul class="items" aria-live="polite">
    {#if look !== null}
      <li class="marked small" data-protection={look.tone}>
        <Shape tone={look.tone} />
        <div class="what">{protection === null && app?.hostLoss ? `Protection is off. ${app.hostLoss}` : look.word}{#if protection !== null && detail?.host_loss?.note}<span class="muted">Note: {detail.host_loss.note}.</span>{/if}</div>
      </li>
    {/if}
  </ul>
</section>

<Question bind:this={question} title="Protection of {name}" verb={chosen.mode === 'off' ? 'End the protection' : before.mode === 'off' ? `Protect ${name}` : 'Save'} danger={lowers(chosen.mode)} {submit}>
  <p>A second machine keeps a copy of the data, and takes over if the first one fails. This needs three machines, and does not replace backups.</p>
  <div class="modes" role="radiogroup" aria-label="Kind of protection">
    {@render option('intervals', 'Copy at intervals', 'A failover loses the writes since the last copy.')}
    {@render option('sync', 'Copy synchronously', 'While the copy is synchronous, a failover loses no write that the app has synced. Writes are slower.')}
    {#if before.mode !== 'off'}{@render option('off', 'No protection', 'The cluster removes the copies, so only one machine has the data.')}{/if}
  </div>
  {#if before.mode !== 'off' && !mayLower}<p class="muted small">Only the owner, {app?.owner}, and admins can reduce the protection.</p>{/if}
  {#if chosen.mode === 'sync'}
    <label>
      Takeover wait, in seconds
      <input class="field" type="number" min="3" max="60" required bind:value={chosen.takeoverS} data-takeover />
      <span class="muted small">The copy takes over once the first machine is silent for this long.</span>
    </label>
  {/if}
  {#if chosen.mode !== 'off'}
    <label>
      Failover wait, in seconds
      <input class="field" type="number" min={chosen.mode === 'sync' ? 2 * chosen.takeoverS : 1} required bind:value={chosen.failoverS} data-failover />
      <span class="muted small">{chosen.mode === 'sync' ? 'The wait after all machines have lost power together, or for a machine that hangs. At least twice the takeover wait.' : 'The copy takes over once the first machine is unreachable for this long.'}</span>
    </label>
  {/if}
  <p class="note" role="status" data-restarts>{restartText(before.mode, chosen.mode, protection?.paused === true, stateful)}</p>
</Question>

<style>
  .modes {
    display: grid;
    gap: var(--s2);
  }
</style>
