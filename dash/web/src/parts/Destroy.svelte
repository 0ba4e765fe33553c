<!-- Destroy - the question before a VM is destroyed, and what the owner answered. -->
<script lang="ts">
  import type { Vm } from '../core/types'
  import { ApiError, destroyVm } from '../lib/api'
  import { untilText } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { vms } from '../lib/vms.svelte'
  import Reason, { excess } from './Reason.svelte'

  interface Props {
    ondestroyed?: (id: string) => void
  }
  let { ondestroyed }: Props = $props()

  const titleId = $props.id()
  let dialog: HTMLDialogElement
  let vm = $state.raw<Vm | null>(null)
  let busy = $state(false)
  let reason = $state('')
  let error = $state.raw<ApiError | null>(null)

  /** The VM that a drain has launched in place of the destroyed one. */
  let replacedBy = $state('')
  const verb = $derived(vm?.terms?.reserved === true ? 'Release' : 'Destroy')

  export function ask(of: Vm): void {
    vm = of
    error = null
    replacedBy = ''
    reason = ''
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
      const now = await destroyVm(id, reason.trim())
      replacedBy = now.terms?.replacedBy ?? ''
      if (replacedBy !== '') {
        return
      }
      dialog.close()
      if (now.state !== 'destroyed' && now.terms?.revokedBy) {
        vms.changed(now)
      } else {
        vms.destroyed(id)
        ondestroyed?.(id)
      }
    } catch (thrown) {
      error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', false, 0)
    } finally {
      busy = false
    }
  }
</script>

<dialog bind:this={dialog} aria-labelledby={titleId}>
  {#if vm !== null}
    <h2 id={titleId}>{verb} {vm.name || vm.id}?</h2>
    <p>
      <span class="mono">{vm.id}</span> belongs to <strong>{vm.subject === live.who?.subject ? 'you' : vm.subject || 'an unknown user'}</strong>, and
      {vm.program === null ? 'is' : 'runs'} on {vm.machine} in {vm.region}{vm.program === null && vm.terms ? `, ${untilText(vm, live.now)}` : ''}.
      {vm.terms?.held ? 'The machine becomes free when that command has stopped. This' : 'This frees its cores and memory, and'} cannot be undone.
    </p>
    {#if vm.subject !== live.who?.subject}
      <div class="reason"><Reason title="Reason, which its owner and other users see" bind:value={reason} /></div>
    {/if}
    <div aria-live="assertive">
      {#if replacedBy !== ''}
        <p class="note warn">This VM is destroyed, but a drain has replaced it with <a href="/vm/{replacedBy}" onclick={() => dialog.close()}>{replacedBy}</a>.</p>
      {/if}
      {#if error !== null}
        <p class="note bad">{refusalText(error)}</p>
      {/if}
    </div>
    <div class="buttons">
      <button class="button" onclick={() => dialog.close()}>Cancel</button>
      <button class="button danger solid" disabled={busy || excess(reason) > 0} onclick={() => void yes()}>{busy ? (verb === 'Release' ? 'Releasing…' : 'Destroying…') : verb}</button>
    </div>
  {/if}
</dialog>

<style>
  dialog {
    overflow-wrap: anywhere;
  }
  p {
    margin-top: 0.7rem;
  }
  .reason {
    display: grid;
    gap: var(--s1);
    margin-top: 0.7rem;
  }
  .buttons {
    display: flex;
    justify-content: flex-end;
    gap: 0.6rem;
    margin-top: 1.1rem;
  }
</style>
