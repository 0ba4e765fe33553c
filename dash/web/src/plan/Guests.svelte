<!-- Guests - the dialog that names who else may log in to reservations or bookings. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { ask as request } from '../lib/api'
  import { reserving } from '../lib/reserving.svelte'
  import Question from '../parts/Question.svelte'
  import { namesText } from './words'

  let question: Question
  let vms = $state.raw<readonly Vm[]>([])
  let names = $state('')

  const guestsOf = (vm: Vm): readonly string[] => vm.terms?.guests ?? []

  export function ask(of: readonly Vm[]): void {
    vms = of
    names = [...new Set(of.flatMap(guestsOf))].join(' ')
    question.open()
  }

  /** Only the differences from what the user saw are sent, and removals first, to make room. */
  async function save(): Promise<void> {
    const wanted = [...new Set(names.split(/[\s,;]+/).filter((name) => name !== ''))]
    for (const [i, vm] of vms.entries()) {
      const send = async (method: string, user: string): Promise<void> => {
        await request(method, `/v1/vms/${vm.id}/guests/${encodeURIComponent(user)}`)
        vms = vms.map((one, k) => (k === i && one.terms ? { ...one, terms: { ...one.terms, guests: method === 'PUT' ? [...guestsOf(one), user] : guestsOf(one).filter((other) => other !== user) } } : one))
      }
      for (const user of guestsOf(vm).filter((one) => !wanted.includes(one))) {
        await send('DELETE', user)
      }
      for (const user of wanted.filter((one) => !guestsOf(vm).includes(one))) {
        await send('PUT', user)
      }
    }
  }
</script>

<Question bind:this={question} title="Guests of {vms[0]?.name ?? ''}" verb="Save" submit={() => reserving.change(save)}>
  <p>A guest may log in to {namesText(vms.map((vm) => vm.machine))} until the reservation ends, and can do nothing else with it.</p>
  <label>Users, separated by spaces<input class="field" placeholder="nobody" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={names} /></label>
</Question>
