<!-- Tabs - the tabs of an app's page in one row, which scrolls on a phone, and the panes of the current tab. -->
<script lang="ts">
  import { paneAddress, type Pane, type Tab } from './tabs'

  let { app, tabs, tab, pane }: { app: string; tabs: readonly Tab[]; tab: Tab; pane: Pane } = $props()

  let row: HTMLElement
  let width = $state(0)
  /** Whether further tabs are hidden on each side. */
  let more = $state({ before: false, after: false })

  function measure(): void {
    more = { before: row.scrollLeft > 1, after: row.scrollLeft + row.clientWidth < row.scrollWidth - 1 }
  }
  $effect(() => {
    const link = row.children[tabs.indexOf(tab)]
    if (link instanceof HTMLElement) {
      row.scrollTo({ left: link.offsetLeft - (width - link.offsetWidth) / 2 })
    }
    measure()
  })
</script>

<div class={['frame', { before: more.before, after: more.after }]}>
  <nav class="subjects" aria-label="Sections of the app" bind:this={row} bind:clientWidth={width} onscroll={measure}>
    {#each tabs as one (one.title)}
      <a href={paneAddress(app, one.panes[0])} aria-current={one === tab ? 'page' : undefined} data-tab={one.panes[0].id} data-in-place>{one.title}</a>
    {/each}
  </nav>
</div>
{#if tab.panes.length > 1}
  <nav class="panes small" aria-label="Parts of {tab.title}">
    {#each tab.panes as one (one.id)}
      <a href={paneAddress(app, one)} aria-current={one === pane ? 'page' : undefined} data-pane={one.id} data-in-place>{one.title}</a>
    {/each}
  </nav>
{/if}

<style>
  .frame {
    position: relative;
    margin-top: var(--s3);
    border-bottom: 1px solid var(--line);
  }
  .before::before,
  .after::after {
    position: absolute;
    z-index: 1;
    display: flex;
    align-items: center;
    inset-block: 0;
    width: 2.5rem;
    color: var(--soft);
    pointer-events: none;
  }
  .before::before {
    content: '‹' / '';
    left: 0;
    background: linear-gradient(to left, transparent, var(--page) 70%);
  }
  .after::after {
    content: '›' / '';
    right: 0;
    justify-content: end;
    background: linear-gradient(to right, transparent, var(--page) 70%);
  }
  .subjects {
    display: flex;
    gap: var(--s5);
    overflow-x: auto;
    scrollbar-width: none;
    scroll-padding-inline: 3rem;
  }
  a {
    color: var(--soft);
    text-decoration: none;
  }
  a:hover,
  a[aria-current] {
    color: var(--text);
  }
  .subjects a {
    padding: var(--s3) 0;
    outline-offset: -2px;
  }
  .subjects [aria-current] {
    box-shadow: inset 0 -2px var(--link);
  }
  .panes {
    display: flex;
    gap: var(--s1);
    margin-top: var(--s4);
  }
  .panes a {
    padding: var(--s2) var(--s3);
    border-radius: var(--r-control);
  }
  .panes [aria-current] {
    background: var(--raised);
    font-weight: 600;
  }
  @media (max-width: 760px) {
    .subjects {
      gap: var(--s4);
    }
  }
</style>
