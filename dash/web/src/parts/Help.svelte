<!-- Help - the dialog of keyboard shortcuts. -->
<script lang="ts">
  import { SHORTCUTS } from '../lib/keys'

  let dialog: HTMLDialogElement

  export function open(): void {
    dialog.showModal()
  }
</script>

<dialog bind:this={dialog} aria-labelledby="help-title">
  <header>
    <h2 id="help-title">Keyboard shortcuts</h2>
    <button class="button slim" onclick={() => dialog.close()}>Close</button>
  </header>
  {#each SHORTCUTS as { part, all } (part)}
    <h3>{part}</h3>
    <dl>
      {#each all as { keys, does } (keys)}
        <div>
          <dt><kbd>{keys}</kbd></dt>
          <dd>{does}</dd>
        </div>
      {/each}
    </dl>
  {/each}
  <p class="muted small">
    All features are also available through <code>flyrpc</code> and the HTTP API under <code>/v1/</code>.
    <a href="/licenses.txt" target="_blank" rel="noopener">Third-party licences</a>
  </p>
</dialog>

<style>
  header {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 1rem;
  }
  h3 {
    margin-top: 0.9rem;
    color: var(--soft);
    font-weight: 600;
  }
  dl div {
    display: grid;
    grid-template-columns: 9.5rem 1fr;
    gap: 0.75rem;
    padding: 0.25rem 0;
  }
  kbd {
    font-family: var(--mono);
    font-size: 0.87rem;
    color: var(--link);
  }
  p {
    margin-top: 0.9rem;
  }
  @media (max-width: 480px) {
    dl div {
      grid-template-columns: 6.5rem 1fr;
    }
  }
</style>
