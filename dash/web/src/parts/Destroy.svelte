<!-- Destroy - the question before a VM is destroyed, and what the owner answered. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { ApiError, destroyVm } from '../lib/api'
  import { vms } from '../lib/vms.svelte'

  interface Props {
    ondestroyed?: (id: string) => void
  }
  let { ondestroyed }: Props = $props()

  let dialog: HTMLDialogElement
  let vm = $state.raw<Vm | null>(null)
  let busy = $state(false)
  let error = $state.raw<ApiError | null>(null)

  export function ask(of: Vm): void {
    vm = of
    error = null
    dialog.showModal()
  }

  async function yes(): Promise<void> {
    if (vm === null) {
      return
    }
    const { id } = vm
    busy = true
    error = null
    try {
      await destroyVm(id)
      vms.destroyed(id)
      dialog.close()
      ondestroyed?.(id)
    } catch (thrown) {
      error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', false, 0)
    } finally {
      busy = false
    }
  }
</script>

<dialog bind:this={dialog} aria-labelledby="destroy-title">
  {#if vm !== null}
    <h2 id="destroy-title">Destroy <span class="mono">{vm.id}</span>?</h2>
    <p>
      {vm.name === '' ? 'This VM' : vm.name} runs on {vm.machine} in {vm.region}. Destroying the VM frees its cores and memory and
      cannot be undone.
    </p>
    <div aria-live="assertive">
      {#if error !== null}
        <p class="note bad">{error.message}{#if error.hint !== ''}<br /><span class="muted">{error.hint}</span>{/if}</p>
      {/if}
    </div>
    <div class="buttons">
      <button class="button" onclick={() => dialog.close()}>Cancel</button>
      <button class="button danger solid" disabled={busy} onclick={() => void yes()}>{busy ? 'Destroying…' : 'Destroy'}</button>
    </div>
  {/if}
</dialog>

<style>
  p {
    margin-top: 0.7rem;
  }
  .buttons {
    display: flex;
    justify-content: flex-end;
    gap: 0.6rem;
    margin-top: 1.1rem;
  }
</style>
