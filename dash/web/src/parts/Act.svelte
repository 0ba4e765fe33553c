<!-- Act - a button that may be unavailable. It then keeps the focus, and says why when it is pressed. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { HTMLButtonAttributes } from 'svelte/elements'

  interface Props extends HTMLButtonAttributes {
    /** Why it is unavailable. Empty: it is available. */
    denied: string
    /** If it returns a promise, the button ignores presses until that has settled. */
    onpress: () => unknown
    children: Snippet
  }
  let { denied, onpress, children, class: look, ...rest }: Props = $props()

  let explains = $state(false)
  let busy = $state(false)

  function press(): void {
    if (busy) {
      return
    }
    explains = denied !== ''
    const work = explains ? null : onpress()
    if (work instanceof Promise) {
      busy = true
      void work.finally(() => (busy = false))
    }
  }
</script>

<button
  type="button"
  class={['button', look]}
  aria-disabled={busy || denied !== ''}
  title={denied || undefined}
  onclick={press}
  onblur={() => (explains = false)}
  {...rest}>{@render children()}</button
>
{#if explains && denied !== ''}<span class="note warn" role="alert" data-denied>{denied}</span>{/if}

<style>
  span {
    position: fixed;
    inset: auto var(--s4) calc(5rem + env(safe-area-inset-bottom));
    z-index: 25;
    width: fit-content;
    margin: 0 auto;
    box-shadow: var(--shadow);
    text-align: left;
    white-space: normal;
  }
</style>
