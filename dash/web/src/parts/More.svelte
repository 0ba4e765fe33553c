<!--
  More - who is signed in with which scopes, the colours, the keyboard's list and the way out; on a
  small screen also the way to the views that have no tab.
-->
<script lang="ts">
  import { dayClock } from '../lib/format'
  import { keep } from '../lib/kept'
  import { lab } from '../lib/lab.svelte'
  import { live } from '../lib/live.svelte'
  import { PLACES, type View } from '../lib/route.svelte'
  import { leave, login } from '../lib/session.svelte'
  import { theme, type ThemeChoice } from '../lib/theme.svelte'
  import AddDevice from './AddDevice.svelte'
  import NavIcon from './NavIcon.svelte'

  interface Props {
    here: View
    onhelp: () => void
  }
  let { here, onhelp }: Props = $props()

  let dialog: HTMLDialogElement
  let refused = $state('')
  /** Each opening starts without the previous code. */
  let opened = $state(0)
  const THEMES: readonly ThemeChoice[] = ['auto', 'light', 'dark']
  const expiresMs = $derived(login.expiresMs || (live.who?.expiresMs ?? 0))
  const yearOf = (ms: number): number => new Date(ms).getFullYear()

  export function open(): void {
    refused = ''
    opened++
    dialog.showModal()
  }

  /** The dialog goes with the page. */
  async function out(): Promise<void> {
    refused = ''
    keep('who', null)
    try {
      await leave()
    } catch (thrown) {
      refused = `You are still signed in. ${thrown instanceof Error ? thrown.message : String(thrown)}`
    }
  }
</script>

<dialog bind:this={dialog} aria-label="More" onclick={(event) => event.target === dialog && dialog.close()}>
  <nav aria-label="More views">
    {#each PLACES as place (place.view)}
      <a href={place.path} aria-current={here === place.view ? 'page' : undefined} onclick={() => dialog.close()}>
        <NavIcon icon={place.view} />{place.title}
      </a>
    {/each}
  </nav>
  {#if live.who !== null}
    <h2>{live.who.subject}</h2>
    <p class="muted">
      Scopes: {live.who.scopes.join(', ')}<br />
      Expires: <span class="numbers">{dayClock(expiresMs)}{yearOf(expiresMs) === yearOf(live.now) ? '' : `, ${yearOf(expiresMs)}`}</span>{login.expiresMs === 0 ? '' : ', unless you keep using this dashboard. After signing out, you need a code from another device, or a new invite.'}
    </p>
    {#if lab.hasMachines}<p><a href="/keys" onclick={() => dialog.close()}>Your SSH keys</a></p>{/if}
    {#if login.expiresMs !== 0}{#key opened}<AddDevice />{/key}{/if}
  {/if}
  <fieldset>
    <legend class="muted small">Theme</legend>
    {#each THEMES as one (one)}
      <label>
        <input type="radio" name="theme" value={one} checked={theme.choice === one} onchange={() => theme.choose(one)} />
        {one === 'auto' ? 'Automatic' : one === 'light' ? 'Light' : 'Dark'}
      </label>
    {/each}
    <label>
      <input
        type="checkbox"
        checked={theme.palette === 'safe'}
        onchange={(event) => theme.choosePalette(event.currentTarget.checked ? 'safe' : 'standard')}
      />
      Colour-blind palette
    </label>
  </fieldset>
  {#if live.node.cluster !== ''}
    <p class="muted small">
      Node {live.node.name}, version {live.node.version}, in cluster <span class="mono">{live.node.cluster.slice(0, 8)}</span>
    </p>
  {/if}
  <div aria-live="assertive">{#if refused !== ''}<p class="note bad">{refused}</p>{/if}</div>
  <div class="acts">
    {#if live.who !== null}
      <button class="button" data-leave onclick={() => void out()}>Sign out</button>
    {/if}
    <button
      class="button"
      onclick={() => {
        dialog.close()
        onhelp()
      }}>Shortcuts</button
    >
    <button class="button" onclick={() => dialog.close()}>Close</button>
  </div>
</dialog>

<style>
  nav {
    display: none;
  }
  nav a {
    display: flex;
    align-items: center;
    gap: 10px;
    min-height: var(--row);
    color: var(--text);
    text-decoration: none;
  }
  nav [aria-current] {
    font-weight: 600;
  }
  fieldset {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2) var(--s4);
    margin: var(--s4) 0;
    padding: 0;
    border: 0;
  }
  legend {
    padding: 0 0 var(--s1);
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 6px;
  }
  input {
    accent-color: var(--press);
  }
  .acts {
    display: flex;
    flex-wrap: wrap;
    justify-content: flex-end;
    gap: var(--s2);
    margin-top: var(--s5);
  }
  @media (max-width: 760px) {
    nav {
      display: block;
      margin-bottom: var(--s4);
      padding-bottom: var(--s3);
      border-bottom: 1px solid var(--line);
    }
  }
</style>
