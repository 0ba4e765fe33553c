<!-- ReachChoice - the choice of who can reach an app. It offers only what the cluster would really do. -->
<script lang="ts">
  import type { ClusterAudience, Reach } from '../app/audience'
  import { live } from '../lib/live.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'

  interface Props {
    value: Reach
    cluster: ClusterAudience
    /** Why the app cannot be made private here. Empty: it can. */
    notPrivate: string
    onchoose: (reach: Reach) => void
    /** The user wants to limit the whole cluster. */
    onlimit: () => void
  }
  let { value, cluster, notPrivate, onchoose, onlimit }: Props = $props()

  const choices = $derived([
    { reach: 'everyone', title: 'Everyone', about: 'Anyone who can reach one of your machines.', refusal: '' },
    { reach: 'lan', title: 'Only the LAN', about: 'Devices in your own network.', refusal: cluster === 'lan' ? '' : 'An admin must first limit the cluster.' },
    { reach: 'private', title: 'Only linked apps', about: 'The app gets no name and no port.', refusal: notPrivate },
  ] as const)
</script>

<div class="choices" role="radiogroup" aria-label="Who can reach it">
  {#each choices as { reach, title, about, refusal } (reach)}
    <label class={{ off: refusal !== '' }}>
      <input type="radio" name="reach" value={reach} checked={value === reach} disabled={refusal !== ''} onchange={() => onchoose(reach)} data-reach={reach} />
      <span><strong>{title}</strong><span class="muted small">{refusal || about}</span></span>
    </label>
  {/each}
</div>
{#if cluster !== 'lan'}<p><Act class="slim" denied={denial(live.who, 'admin')} onpress={onlimit} data-limit>Limit the cluster to the LAN…</Act></p>{/if}

<style>
  .choices {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(13.5rem, 1fr));
    gap: var(--s2);
  }
  .choices label {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
    padding: var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--r-control);
    cursor: pointer;
  }
  label:has(:checked) {
    border-color: var(--link);
    background: var(--press-wash);
  }
  .choices .off {
    border-style: dashed;
    color: var(--soft);
    cursor: not-allowed;
  }
  label > span {
    display: grid;
  }
  strong {
    font-weight: 600;
  }
</style>
