<!-- NearSelect - where the visitor is; the time zone's guess until somebody says otherwise. -->
<script lang="ts">
  import { live } from '../lib/live.svelte'
  import { near } from '../lib/near.svelte'

  const choices = $derived([...live.regions].sort((a, b) => (a.city < b.city ? -1 : 1)))
</script>

<label>
  <span class="small muted">Your location</span>
  <select class="field" value={near.chosen} onchange={(event) => near.choose(event.currentTarget.value)}>
    <option value="">{near.zone === '' ? 'Unknown' : `By time zone (${near.zone.replace(/^.*\//, '').replaceAll('_', ' ')})`}</option>
    {#each choices as region (region.index)}
      <option value={region.code}>{region.city || region.code} ({region.code})</option>
    {/each}
  </select>
</label>

<style>
  label {
    display: grid;
    gap: 0.15rem;
  }
  select {
    max-width: 17rem;
  }
</style>
