<!-- Absent - names the nodes whose entries a list lacks. It shows nothing while the list is complete. -->
<script lang="ts">
  import { absentText } from '../lib/absent'

  let { nodes, what }: { nodes: readonly string[]; what: string } = $props()
</script>

{#if nodes.length > 0}<p class="note warn" role="status" data-absent>{absentText(nodes, what)}</p>{/if}

<style>
  p {
    margin-block: var(--s2);
    overflow-wrap: anywhere;
  }
</style>
