<!-- Releases - those that an app can go back to. -->
<script lang="ts">
  import { releases, type Release } from '../lib/api'
  import { age, stamp } from '../lib/format'
  import { live } from '../lib/live.svelte'

  interface Props {
    app: string
    /** The one that runs. */
    now: number
    busy: boolean
    onback: (release: number) => void
    /** Its code is to be deployed as it is there now. */
    onupdate: (source: string, branch: string) => void
  }
  let { app, now, busy, onback, onupdate }: Props = $props()

  let all = $state.raw<readonly Release[]>([])
  let says = $state('Loading releases…')

  $effect(() => {
    void now
    let latest = true // an earlier question may be answered later
    void releases(app).then(
      (found) => {
        all = latest ? found : all
        says = 'No stored releases.'
      },
      (thrown: unknown) => (says = thrown instanceof Error ? thrown.message : String(thrown)),
    )
    return () => (latest = false)
  })
</script>

{#if all[0] !== undefined && all[0].repository !== ''}
  {@const [{ repository, branch }] = all}
  <p class="source small">
    <span class="muted">from</span> <a href={repository} target="_blank" rel="noreferrer">{repository.replace('https://', '')}</a>{branch === '' ? '' : `, ${branch}`}
    <button class="button slim" disabled={busy} onclick={() => onupdate(repository, branch)} data-update>Deploy latest commit</button>
  </p>
{/if}
<table class="rows">
  <thead>
    <tr>
      <th scope="col" class="number">Release</th><th scope="col">Source</th><th scope="col" class="right when">Deployed</th>
      <th scope="col" class="right back"><span class="hidden-text">Roll back</span></th>
    </tr>
  </thead>
  <tbody>
    {#each all as one (one.number)}
      <tr data-release={one.number}>
        <td class="numbers"><strong>{one.number}</strong></td>
        <td><span class="cut" title={one.from}>{one.from}</span></td>
        <td class="right muted numbers" title={stamp(one.timeMs)}>{age(live.now - one.timeMs)} ago</td>
        <td class="right">
          {#if one.number === now}<span class="muted">current</span>{:else}
            <button class="button slim" disabled={busy} onclick={() => onback(one.number)}>Roll back to {one.number}</button>
          {/if}
        </td>
      </tr>
    {:else}
      <tr><td colspan="4" class="muted">{says}</td></tr>
    {/each}
  </tbody>
</table>

<style>
  .source {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s1) var(--s2);
    padding-bottom: var(--s3);
    overflow-wrap: anywhere;
  }
  table {
    table-layout: fixed;
  }
  .number {
    width: 76px;
  }
  .when {
    width: 92px;
  }
  .back {
    width: 148px;
  }
  @media (max-width: 760px) {
    .when {
      width: 76px;
    }
    .back {
      width: 132px;
    }
  }
</style>
