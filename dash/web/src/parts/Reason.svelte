<!-- Reason - the field for the reason of a cordon or a release. The cluster limits its bytes, and not its characters. -->
<script lang="ts" module>
  const BYTES_MAX = 200

  /** By how many bytes it is too long. */
  export function excess(reason: string): number {
    return Math.max(0, new TextEncoder().encode(reason.trim()).length - BYTES_MAX)
  }
</script>

<script lang="ts">
  import { plural } from '../lib/format'

  let { title, value = $bindable() }: { title: string; value: string } = $props()

  let field: HTMLInputElement
  const fault = $derived(excess(value) > 0 ? `The reason is ${plural(excess(value), 'byte')} too long. Some characters take several bytes.` : '')
  $effect(() => field.setCustomValidity(fault))
</script>

<label>{title}<input class="field" autocomplete="off" bind:this={field} bind:value /></label>
{#if fault !== ''}<p class="note warn" role="status" data-too-long>{fault}</p>{/if}

<style>
  label {
    display: grid;
    gap: var(--s1);
  }
</style>
