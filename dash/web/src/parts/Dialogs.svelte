<!-- Dialogs - the frame's two dialogs, as one chunk that the first look does not wait for. -->
<script lang="ts">
  import type { View } from '../lib/route.svelte'
  import Help from './Help.svelte'
  import More from './More.svelte'

  let { here }: { here: View } = $props()

  let moreDialog: More
  let helpDialog: Help

  export const more = (): void => moreDialog.open()
  export const help = (): void => helpDialog.open()
</script>

<More bind:this={moreDialog} {here} onhelp={help} />
<Help bind:this={helpDialog} />
