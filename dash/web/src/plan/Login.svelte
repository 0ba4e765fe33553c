<!-- Login - the ssh command for a machine's address, or that address as plain text if ssh cannot use it. -->
<script lang="ts">
  import Command from '../parts/Command.svelte'
  import { login, sshCommand } from './ssh.svelte'

  let { address }: { address: string } = $props()

  const command = $derived(sshCommand(address, login.account))
</script>

{#if command === null}<span class="small" data-address>Its address is “{address}”.</span>{:else}<Command text={command} />{/if}

<style>
  span {
    overflow-wrap: anywhere;
  }
</style>
