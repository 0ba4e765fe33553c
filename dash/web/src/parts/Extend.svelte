<!-- Extend - the dialog that gives an allocation a new end. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { extendVm, mintKey } from '../lib/api'
  import { endOf, untilText } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { vms } from '../lib/vms.svelte'
  import Duration from './Duration.svelte'
  import Question from './Question.svelte'

  let { onextended }: { onextended?: (vm: Vm) => void } = $props()

  let question: Question
  let vm = $state.raw<Vm | null>(null)
  let time = $state('4h')
  let shortens = $state(false)
  /** One for each opening, so that pressing the button again after an error adds the time only once. */
  let key = ''

  const adds = $derived(time.trim().startsWith('+'))

  export function ask(of: Vm): void {
    vm = of
    shortens = false
    key = mintKey()
    question.open()
  }

  async function submit(): Promise<string> {
    try {
      const { vm: now, unchanged } = await extendVm(vm?.id ?? '', time.trim(), shortens, key)
      vm = now
      vms.changed(now)
      onextended?.(now)
      if (unchanged && endOf(now) === Infinity) {
        return 'It has no end, and stays so. To give it one, enter a time from now, and allow an earlier end.'
      }
      return unchanged && !adds ? `Its end is already later, and stays. To add to it, enter +${time.trim()}.` : ''
    } catch (thrown) {
      return refusalText(thrown)
    }
  }
</script>

<Question bind:this={question} title="Extend {vm?.name ?? ''}" verb="Extend" {submit}>
  {#if vm !== null}
    <p>{vm.subject} has it on {vm.machine} {untilText(vm, live.now)}. A time such as +2h adds to that end.</p>
    <Duration title="New end, from now" bind:value={time} />
    {#if !adds}<label class="check"><input type="checkbox" bind:checked={shortens} /> Allow an earlier end</label>{/if}
  {/if}
</Question>
