<!-- ShareActs - the buttons that allow guests on a reservation, offer it to another user, and take an offered one. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { ask } from '../lib/api'
  import { untilText } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { denial } from '../lib/rights'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import Guests from './Guests.svelte'

  let { vm, ontaken }: { vm: Vm; ontaken?: (vm: Vm) => void } = $props()

  let guests: Guests
  let giving: Question
  let taking: Question
  let user = $state('')

  const mayChange = $derived(vm.terms?.reserved === true && (vm.subject === live.who?.subject || live.has('admin')))
  const denied = $derived(denial(live.who, 'launch'))
  /** As it was when the dialog opened. */
  let offeredTo = $state('')

  function askGive(): void {
    ;[user, offeredTo] = ['', vm.terms?.offeredTo ?? '']
    giving.open()
  }
  const give = (): Promise<string> => reserving.change(() => (offeredTo === '' ? ask('PUT', `/v1/vms/${vm.id}/offer`, { user: user.trim() }) : ask('DELETE', `/v1/vms/${vm.id}/offer`)))

  async function take(): Promise<void> {
    const own = await reserving.reserve({ region: 'any', whole_machine: true, candidates: [vm.machine], take: true }, false)
    if (own !== null) {
      ontaken?.(own)
    }
  }
</script>

{#if mayChange}
  <Act class="slim" {denied} onpress={() => guests.ask([vm])} aria-label="Guests of {vm.name}">Guests…</Act>
  {#if vm.terms?.offeredTo}
    <Act class="slim" {denied} onpress={askGive} aria-label="Withdraw the offer of {vm.name}">Withdraw…</Act>
  {:else if vm.terms?.whole && !vm.terms.held && !vm.terms.maintenance}
    <Act class="slim" {denied} onpress={askGive} aria-label="Give {vm.name}">Give…</Act>
  {/if}
{/if}
{#if vm.terms?.offeredTo === live.who?.subject}<Act class="slim main" {denied} onpress={() => taking.open()} aria-label="Take {vm.machine}">Take…</Act>{/if}
<Guests bind:this={guests} />
<Question bind:this={giving} title={offeredTo === '' ? `Give ${vm.machine} to another user` : `Withdraw the offer to ${offeredTo}?`} verb={offeredTo === '' ? 'Offer it' : 'Withdraw'} submit={give}>
  {#if offeredTo === ''}
    <p>It stays {vm.subject === live.who?.subject ? 'yours' : `${vm.subject}'s`} until that user takes it. It is not cleaned, so its files stay, and so do open logins to a shared account.</p>
    <label>User<input class="field" required autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={user} /></label>
  {:else}
    <p>{offeredTo} can then no longer take {vm.machine}.</p>
  {/if}
</Question>
<Question bind:this={taking} title="Take {vm.machine} from {vm.subject}?" verb="Take" submit={() => reserving.change(take)}>
  <p>It becomes yours {untilText(vm, live.now)}, and counts against your quota. It is not cleaned, so {vm.subject}'s files stay, and so do open logins to a shared account.</p>
</Question>
