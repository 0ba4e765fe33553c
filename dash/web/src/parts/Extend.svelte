<!-- Extend - the dialog that gives an allocation a new end. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { extendVm, reasonOf } from '../lib/api'
  import { untilText } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { vms } from '../lib/vms.svelte'
  import Duration from './Duration.svelte'
  import Question from './Question.svelte'

  let { onextended }: { onextended?: (vm: Vm) => void } = $props()

  let question: Question
  let vm = $state.raw<Vm | null>(null)
  let ttl = $state('4h')

  export function ask(of: Vm): void {
    vm = of
    question.open()
  }

  async function submit(): Promise<string> {
    try {
      const now = await extendVm(vm?.id ?? '', ttl.trim())
      vms.changed(now)
      onextended?.(now)
      return ''
    } catch (thrown) {
      return reasonOf(thrown)
    }
  }
</script>

<Question bind:this={question} title="Extend {vm?.name ?? ''}" verb="Extend" {submit}>
  {#if vm !== null}
    <p>{vm.subject} has it on {vm.machine} {untilText(vm, live.now)}. The new end replaces that one, even if it is earlier.</p>
    <Duration title="New end, from now" bind:value={ttl} />
  {/if}
</Question>
