<!--
  App - the frame: the menu with what needs a look, and the view. Views that are not needed for the
  first look come later, as chunks of their own.
-->
<script lang="ts">
  import { onMount, tick, untrack, type Component } from 'svelte'
  import Mark from './parts/Mark.svelte'
  import type Dialogs from './parts/Dialogs.svelte'
  import NavIcon from './parts/NavIcon.svelte'
  import Shape from './parts/Shape.svelte'
  import { apps } from './lib/apps.svelte'
  import { checks } from './lib/checks.svelte'
  import { count } from './lib/format'
  import { listen } from './lib/keys'
  import { lab, watchLab } from './lib/lab.svelte'
  import { fleet, live } from './lib/live.svelte'
  import { INSIDE, NUMBERED, PAGES, PLACES, route, type View } from './lib/route.svelte'
  import { keepSignedIn, link } from './lib/session.svelte'
  import { forgetUser } from './lib/signout'
  import { theme } from './lib/theme.svelte'
  import { worst } from './lib/trouble'
  import { trouble } from './lib/unwell.svelte'
  import { later } from './lib/views'
  import { vms } from './lib/vms.svelte'
  import { watchVms } from './lib/watch.svelte'
  import Overview from './views/Overview.svelte'

  let Lazy = $state.raw<typeof Dialogs>()
  let dialogs: Dialogs | undefined = $state()
  let main: HTMLElement | undefined = $state()

  /** After the picture came, until there is time for the other views. */
  const SPARE_MS = 1000
  const MENU_MS = 10_000
  let loaded = $state.raw<Partial<Record<View, Component>>>({ overview: Overview })
  let failed = $state('')
  /** Of the newest notice about the user's reservations. */
  let headline = $state('')

  async function load(view: View): Promise<void> {
    const chunk = later[view]
    if (loaded[view] !== undefined || chunk === undefined) {
      return
    }
    try {
      const module = await chunk()
      loaded = { ...loaded, [view]: module.default }
      failed = ''
    } catch {
      failed = 'This view could not be loaded: the dashboard may have been updated. Reload the page.'
    }
  }
  $effect(() => {
    const { view } = route
    untrack(() => void load(view))
  })
  // the way from a launch to the VM's page must not wait for a chunk, and a dash that falls silent can
  // still be looked at from every side. One after another: on a slow machine the first look goes on meanwhile
  $effect(() => {
    if (live.link === 'live') {
      const timer = window.setTimeout(() => void loadAll(), SPARE_MS)
      return () => window.clearTimeout(timer)
    }
    return undefined
  })
  async function loadDialogs(): Promise<Dialogs | undefined> {
    Lazy ??= (await import('./parts/Dialogs.svelte').catch(() => undefined))?.default
    await tick()
    return dialogs
  }
  const open = (dialog: 'more' | 'help'): void => void loadDialogs().then((loaded) => loaded?.[dialog]())
  async function loadAll(): Promise<void> {
    await loadDialogs()
    for (const view of Object.keys(later) as View[]) {
      await load(view)
    }
    await import('./views/Table.svelte').catch(() => null) // of the dots
    await import('./views/SignIn.svelte').catch(() => null)
  }

  /** The entry of the menu under which each page stands. */
  const UNDER: Partial<Record<View, View>> = { vm: 'vms', machine: 'machines', app: 'apps', deploy: 'apps', trash: 'backups', keys: 'reservations' }
  const here = $derived(UNDER[route.view] ?? route.view)
  const title = $derived(route.id !== '' ? route.id : (PAGES.find((place) => place.view === route.view)?.title ?? 'Not found'))
  $effect(() => {
    document.title = `${headline && `● ${headline} – `}${title} – Flylight${live.node.name === '' ? '' : ` on ${live.node.name}`}`
  })

  const isBare = $derived(apps.loaded && apps.all.length === 0)
  /** The cluster hands out machines, and has no apps. */
  const isLab = $derived(isBare && lab.hasMachines === true)
  watchLab()
  $effect.pre(() => {
    if (route.isOpening && lab.hasMachines !== null && (apps.loaded || apps.error !== '')) {
      untrack(() => route.open(isLab ? '/reservations' : '/'))
    }
  })
  const isUndecided = $derived(route.isOpening && isBare && live.link === 'live' && live.machines > live.members.length)

  const Shown = $derived(isUndecided ? undefined : loaded[route.view])
  /** "/" was pressed before the view came that has the field. */
  let finding = false
  function find(): boolean {
    const field = main?.querySelector<HTMLElement>('[data-filter]')
    finding = Shown === undefined
    field?.focus()
    return finding || field instanceof HTMLElement
  }
  let moved = 0
  // after a change of view a screen reader and the Tab key begin at its heading
  $effect(() => {
    void Shown
    if (route.moves === 0) {
      return
    }
    void tick().then(() => {
      // a view that came late took its placeholder's heading, and the focus, away
      const lost = document.activeElement === null || document.activeElement === document.body
      if (route.moves !== moved || lost) {
        moved = route.moves
        const heading = main?.querySelector<HTMLElement>('h1')
        heading?.setAttribute('tabindex', '-1')
        heading?.focus({ preventScroll: true })
      }
      if (finding && Shown !== undefined) {
        find()
      }
    })
  })

  onMount(() => fleet.subscribe(['changes', 'state'], () => vms.take(fleet.changes, fleet.resyncs)))
  watchVms()
  onMount(() => listen({ find, help: () => open('help') }))

  const signedOut = $derived(live.link === 'signedout' || link.invite !== '')
  const many = $derived<Partial<Record<View, number>>>({
    machines: live.machines,
    members: live.members.length,
    ...(apps.loaded ? { apps: apps.all.length } : {}),
    ...(vms.loaded ? { vms: vms.all.length } : {}),
  })
  // the menu shows the number of apps and their trouble in every view; views that list apps ask more often
  $effect(() => (live.link === 'live' ? untrack(() => apps.watch(MENU_MS)) : undefined))
  $effect(() => (live.link === 'live' ? untrack(() => checks.watch()) : undefined))
  $effect(() => (live.link === 'live' && link.invite === '' ? untrack(keepSignedIn) : undefined))
  /** On a small screen these are tabs, and the others stand behind "More". */
  const tabs = $derived<readonly View[]>(
    isLab ? ['overview', 'machines', 'reservations', 'history'] : lab.hasMachines === true ? ['overview', 'apps', 'backups', 'machines', 'reservations'] : ['overview', 'apps', 'backups', 'machines'],
  )
  $effect(() => {
    if (live.link === 'signedout') {
      untrack(forgetUser)
    }
  })
</script>

{#snippet mark(tone: 'bad' | 'warn' | null)}
  {#if tone !== null}<Shape {tone} size={12} /><span class="hidden-text">needs attention,</span>{/if}
{/snippet}
{#snippet entry(view: View, name: string, tab: boolean)}
  <NavIcon icon={view} />
  <span class="title">{name}</span>
  <span class="count numbers">
    {@render mark(worst(trouble.all, view))}
    {#if !tab && many[view] !== undefined}{count(many[view])}{/if}
  </span>
{/snippet}

<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
<div class={['frame', { door: signedOut }]} data-link={live.link} onclick={(event) => route.onclick(event)}>
  {#if signedOut}
    <main id="main" bind:this={main}>
      {#await import('./views/SignIn.svelte') then { default: SignIn }}<SignIn />{:catch}<p>The sign-in page could not be loaded. Reload the page.</p>{/await}
    </main>
  {:else}
    <a class="skip button main" href="#main">Skip to the content</a>
    <header class="side">
      <a class="brand" href="/"><Mark /> <span class="cut">{live.node.name || 'Flylight'}</span></a>
      {#if live.link === 'live'}
        <a class="how tag small" href="/"><Shape tone={trouble.tone} /><span class="cut">{trouble.verdict}</span></a>
      {/if}
      <nav aria-label="Views">
        {#each PLACES as place (place.view)}
          {#if place.view === INSIDE}<p class="group">Inside the cluster</p>{/if}
          <a
            class="go"
            href={place.path}
            aria-current={here === place.view ? 'page' : undefined}
            title={NUMBERED.includes(place) ? `${place.title} (${NUMBERED.indexOf(place) + 1})` : undefined}>{@render entry(place.view, place.title, false)}</a
          >
        {/each}
      </nav>
      <div class="foot">
        <button class="go" onclick={() => theme.choose(theme.resolved === 'dark' ? 'light' : 'dark')}>
          <NavIcon icon="colours" />{theme.resolved === 'dark' ? 'Light' : 'Dark'} theme
        </button>
        <div class="who">
          <button class="go" data-who onclick={() => open('more')}>
            <NavIcon icon="who" /><span class="cut">{live.who?.subject ?? 'Account'}</span>
          </button>
        </div>
      </div>
    </header>

    <main id="main" bind:this={main} tabindex="-1">
      {#if live.link === 'stale'}
        <p class="note warn outage" role="alert">
          <strong>Connection lost.</strong> This page shows the last known state and will reconnect
          automatically.
        </p>
      {/if}
      {#if lab.hasMachines === true || route.view === 'reservations'}
        {#await import('./parts/Notices.svelte') then { default: Notices }}<Notices onheadline={(words) => (headline = words)} />{:catch}<p class="note warn">Notices could not be loaded. Reload the page.</p>{/await}
      {/if}
      {#if Shown !== undefined}
        {#key route.id}<Shown />{/key}
      {:else if route.view === 'missing'}
        <h1>Page not found</h1>
        <p class="gap"><a href="/">Go to the overview</a></p>
      {:else}
        <div class="head"><h1>{title}</h1></div>
        <p class="muted" role="status">{failed || 'Loading…'}</p>
      {/if}
    </main>

    <nav class="tabs" aria-label="Views">
      {#each PLACES.filter((place) => tabs.includes(place.view)) as place (place.view)}
        <a href={place.path} aria-current={here === place.view ? 'page' : undefined}
          >{@render entry(place.view, place.view === 'backups' ? 'Data' : place.title, true)}</a
        >
      {/each}
      <button aria-current={tabs.includes(here) ? undefined : 'page'} onclick={() => open('more')}>
        <NavIcon icon="more" /><span>More</span><span class="count">{@render mark(worst(trouble.all, 'members') ?? worst(trouble.all, 'vms') ?? worst(trouble.all, 'settings'))}</span>
      </button>
    </nav>
    {#if Lazy !== undefined}<Lazy bind:this={dialogs} {here} />{/if}
  {/if}
</div>

<style>
  .frame {
    display: grid;
    grid-template-columns: 212px minmax(0, 1fr);
    min-height: 100dvh;
  }
  .frame.door {
    display: block;
  }
  .skip {
    position: absolute;
    top: -4rem;
    left: var(--s3);
    z-index: 30;
  }
  .skip:focus {
    top: var(--s3);
  }
  .side {
    position: sticky;
    top: 0;
    display: flex;
    flex-direction: column;
    height: 100dvh;
    padding: var(--s4) var(--s3);
    overflow-y: auto;
    border-right: 1px solid var(--line-soft);
    background: var(--side);
  }
  .brand {
    display: flex;
    align-items: center;
    gap: var(--s2);
    padding: var(--s1) var(--s2) var(--s4);
    color: var(--text);
    font-size: var(--t-lead);
    font-weight: 650;
    letter-spacing: var(--tight);
    text-decoration: none;
  }
  .go {
    display: flex;
    align-items: center;
    gap: 10px;
    width: 100%;
    min-height: 34px;
    margin-bottom: 2px;
    padding: 0 var(--s2);
    border: 0;
    border-radius: var(--r-control);
    background: none;
    color: var(--soft);
    text-align: left;
    text-decoration: none;
    cursor: pointer;
  }
  .go:hover {
    background: var(--hover);
    color: var(--text);
  }
  .go[aria-current] {
    background: var(--raised);
    color: var(--text);
    font-weight: 600;
  }
  .group {
    margin: var(--s5) var(--s2) var(--s1);
    color: var(--soft);
    font-size: var(--t-tiny);
  }
  .title {
    white-space: nowrap;
  }
  .count {
    display: flex;
    align-items: center;
    justify-content: flex-end;
    gap: 5px;
    flex: 1; /* nothing moves when the numbers come */
    color: var(--soft);
    font-size: var(--t-tiny);
    font-weight: 400;
  }
  .foot {
    margin-top: auto;
    padding-top: var(--s4);
  }
  main {
    display: flow-root;
    width: 100%;
    min-width: 0;
    max-width: 1180px;
    margin: 0 auto;
    padding: var(--s6) var(--s6) var(--s7);
  }
  .door main {
    max-width: none;
    padding: 0;
  }
  main:focus {
    outline: none;
  }
  /* over the page: nothing moves when it comes or goes */
  .outage {
    position: fixed;
    right: 1rem;
    bottom: 1rem;
    left: 1rem;
    z-index: 15;
    width: fit-content;
    max-width: calc(100% - 2rem);
    margin: 0 auto;
    border-color: var(--warn);
    box-shadow: var(--shadow);
  }
  .gap {
    margin-top: 1rem;
  }
  .tabs,
  .how {
    display: none;
  }
  @media (max-width: 760px) {
    .frame {
      display: block;
    }
    .side {
      position: static;
      flex-direction: row;
      align-items: center;
      justify-content: space-between;
      gap: var(--s3);
      height: auto;
      padding: 10px var(--s4);
      border-right: 0;
      border-bottom: 1px solid var(--line-soft);
    }
    .brand {
      min-width: 0;
      padding: 0;
    }
    .how {
      display: inline-flex;
      min-width: 0;
      color: var(--text);
      text-decoration: none;
    }
    .side nav,
    .foot {
      display: none;
    }
    main {
      padding: var(--s4) var(--s4) calc(96px + env(safe-area-inset-bottom));
    }
    .outage {
      bottom: calc(4.8rem + env(safe-area-inset-bottom));
    }
    .tabs {
      position: fixed;
      inset: auto 0 0;
      z-index: 20;
      display: grid;
      grid-auto-columns: 1fr;
      grid-auto-flow: column;
      padding-bottom: env(safe-area-inset-bottom);
      border-top: 1px solid var(--line);
      background: var(--side);
    }
    .tabs > * {
      position: relative;
      display: grid;
      justify-items: center;
      gap: 3px;
      padding: 9px 0 8px;
      border: 0;
      background: none;
      color: var(--soft);
      font-size: var(--t-tiny);
      text-decoration: none;
    }
    .tabs [aria-current] {
      color: var(--text);
      font-weight: 600;
      box-shadow: inset 0 2px var(--link);
    }
    .tabs .count {
      position: absolute;
      top: 6px;
      left: calc(50% + 8px);
    }
  }
</style>
