<!-- TermsFields - the optional fields of a launch or a reservation. The cluster checks their values. -->
<script lang="ts" module>
  import type { Spec } from '../lib/api'

  export interface Typed {
    name: string
    where: string
    devices: string
    labels: string
    ttl: string
  }

  /** The fields that were filled in, for the request's body. */
  export function filled(typed: Typed): Partial<Spec> {
    return Object.fromEntries(Object.entries(typed).flatMap(([field, value]: [string, string]) => (value.trim() === '' ? [] : [[field, value.trim()]])))
  }
</script>

<script lang="ts">
  import Duration from './Duration.svelte'

  interface Props {
    typed: Typed
    omit?: readonly (keyof Typed)[]
  }
  let { typed = $bindable(), omit = [] }: Props = $props()

  const FIELDS = [
    { field: 'where', title: 'Conditions', example: 'gpu=a100,rack!=3' },
    { field: 'devices', title: 'Devices', example: 'gpu=2' },
    { field: 'name', title: 'Name', example: 'training' },
    { field: 'labels', title: 'Your labels', example: 'team=ml' },
  ] as const
</script>

<div class="fields">
  {#if !omit.includes('ttl')}<div class="all"><Duration title="Ends after" bind:value={typed.ttl} optional /></div>{/if}
  {#each FIELDS.filter(({ field }) => !omit.includes(field)) as { field, title, example } (field)}
    <label>{title}<input class="field" placeholder="e.g. {example}" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={typed[field]} /></label>
  {/each}
</div>

<style>
  .fields {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--s4);
  }
  .all {
    grid-column: 1 / -1;
  }
  label {
    display: grid;
    gap: var(--s1);
  }
</style>
