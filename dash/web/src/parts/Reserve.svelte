<!-- Reserve - the dialog that reserves a whole machine or a part of one, or joins the line for it. -->
<script lang="ts">
  import { reasonOf, type Spec } from '../lib/api'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { route } from '../lib/route.svelte'
  import Question from './Question.svelte'
  import TermsFields, { filled, type Typed } from './TermsFields.svelte'

  let question: Question
  /** Empty: the cluster chooses. */
  let machine = $state('')
  let region = $state('any')
  let whole = $state(true)
  let cores = $state<number | null>(1)
  let memoryGb = $state<number | null>(1)
  let waits = $state(true)
  let typed = $state<Typed>({ name: '', where: '', devices: '', labels: '', ttl: '4h' })

  const places = $derived(live.regions.filter((one) => one.machines > 0).sort((a, b) => (a.code < b.code ? -1 : 1)))

  export function open(name = '', where = ''): void {
    machine = name
    typed.where = name === '' ? where || typed.where : ''
    question.open()
  }

  async function submit(): Promise<string> {
    const spec: Spec = {
      ...filled(whole && machine !== '' ? { ...typed, devices: '' } : typed),
      ...(machine === '' ? { region } : { region: 'any', candidates: [machine] }),
      ...(whole ? { whole_machine: true } : { reserved: true, cores: cores ?? 0, memory: Math.round((memoryGb ?? 0) * 1e9) }),
    }
    try {
      await reserving.reserve(spec, waits)
    } catch (thrown) {
      return reasonOf(thrown)
    }
    if (route.view !== 'reservations') {
      route.go('/reservations')
    }
    return ''
  }
</script>

<Question bind:this={question} title="Reserve {machine || 'a machine'}" verb="Reserve" {submit}>
  <fieldset>
    <legend class="hidden-text">How much</legend>
    <label class="check"><input type="radio" value={true} bind:group={whole} /> The whole machine</label>
    <label class="check"><input type="radio" value={false} bind:group={whole} /> Some cores, memory and devices</label>
  </fieldset>
  {#if !whole}
    <div class="two">
      <label>Cores<input class="field numbers" type="number" min="1" max="1024" step="1" required bind:value={cores} /></label>
      <label>Memory (GB)<input class="field numbers" type="number" min="0.001" max="64000" step="any" required bind:value={memoryGb} /></label>
    </div>
  {/if}
  <TermsFields bind:typed omit={machine === '' ? [] : whole ? ['where', 'devices'] : ['where']} />
  {#if machine === '' && places.length > 1}
    <label>
      Region
      <select class="field" bind:value={region}>
        <option value="any">Any region</option>
        {#each places as one (one.index)}<option value={one.code}>{one.city || one.code} ({one.code})</option>{/each}
      </select>
    </label>
  {/if}
  <label class="check"><input type="checkbox" bind:checked={waits} /> If it is taken, wait in line while this page is open</label>
</Question>

<style>
  fieldset {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2) var(--s4);
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  .two {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--s4);
  }
</style>
