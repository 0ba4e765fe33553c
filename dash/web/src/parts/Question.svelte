<!-- Question - a dialog with a form. After an error it stays open, with everything that was typed. -->
<script lang="ts">
  import { flushSync, type Snippet } from 'svelte'

  interface Props {
    title: string
    /** The button's text. */
    verb: string
    danger?: boolean
    /** Returns the error, or "". `more` holds further fields for the request's body. */
    submit: (more: { allow_downtime?: true }) => Promise<string>
    /** Of the error that `submit` has returned. */
    cause?: string
    onclose?: () => void
    children: Snippet
    /** Follows the error. */
    advice?: Snippet
  }
  let { title, verb, danger = false, submit, cause = '', onclose, children, advice }: Props = $props()

  const id = $props.id()
  let dialog: HTMLDialogElement | undefined
  let shown = $state(false)
  let busy = $state(false)
  let error = $state('')
  let downtime = $state(false)

  export function open(): void {
    error = ''
    downtime = false
    flushSync(() => (shown = true)) // its first field gets the focus
    dialog?.showModal()
  }

  /** The error was about an input that the user has replaced. */
  export function clear(): void {
    error = ''
  }

  async function onsubmit(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    if (busy) {
      return
    }
    busy = true
    error = await submit(downtime ? { allow_downtime: true } : {}).catch((thrown: unknown) => (thrown instanceof Error ? thrown.message : String(thrown)))
    busy = false
    if (error === '') {
      dialog?.close()
    } else if (dialog?.open === false) {
      flushSync(() => (shown = true)) // the user closed it while it was waiting
      dialog.showModal()
    }
  }
  function closed(): void {
    shown = dialog?.open ?? false
    if (!shown && !busy) {
      onclose?.()
    }
  }
</script>

<dialog bind:this={dialog} aria-label={title} onclose={closed}>
  {#if shown}
    <form class="form" aria-labelledby={id} onsubmit={(event) => void onsubmit(event)}>
      <h2 {id}>{title}</h2>
      {@render children()}
      {#if error !== ''}<p class="note bad" role="alert">{error}</p>{/if}
      {@render advice?.()}
      {#if downtime || (error !== '' && cause === 'NEEDS_DOWNTIME')}
        <label class="check"><input type="checkbox" bind:checked={downtime} /> Allow downtime: stop the old replica first</label>
      {/if}
      <div class="buttons">
        <button type="button" class="button" onclick={() => dialog?.close()}>{busy ? 'Close' : 'Cancel'}</button>
        <button class="button {danger ? 'danger solid' : 'main'}" aria-disabled={busy} data-submit>{busy ? 'Working…' : verb}</button>
      </div>
    </form>
  {/if}
</dialog>

<style>
  dialog {
    overflow-wrap: anywhere;
    text-align: left;
    white-space: normal;
  }
  .buttons {
    display: flex;
    flex-wrap: wrap;
    justify-content: flex-end;
    gap: var(--s2);
    margin-top: var(--s2);
  }
  .button {
    white-space: normal;
  }
</style>
