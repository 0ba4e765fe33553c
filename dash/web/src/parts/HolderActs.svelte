<!-- HolderActs - the buttons that extend and release an allocation, with their dialogs. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { denial, extendDenial } from '../lib/rights'
  import Act from './Act.svelte'
  import Destroy from './Destroy.svelte'
  import Extend from './Extend.svelte'

  let { vm }: { vm: Vm } = $props()

  let extend: Extend
  let destroy: Destroy

  function ondestroyed(): void {
    reserving.deeds++
    document.querySelector<HTMLElement>('h1[tabindex]')?.focus() // the button that had it is gone
  }
</script>

<Act class="slim" denied={extendDenial(live.who, vm.subject)} onpress={() => extend.ask(vm)} aria-label="Extend {vm.name}" data-extend>Extend…</Act>
<Act class="slim" denied={denial(live.who, 'destroy')} onpress={() => destroy.ask(vm)} aria-label="Release {vm.name}" data-release>Release…</Act>
<Extend bind:this={extend} />
<Destroy bind:this={destroy} {ondestroyed} />
