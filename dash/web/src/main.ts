/*
 * main - starts the page: theme before anything is drawn, then the live picture. What public/early.js has
 * asked for is mostly there by now, and the first thing drawn is the whole view.
 */
import { flushSync, mount } from 'svelte'
import App from './App.svelte'
import { apps } from './lib/apps.svelte'
import { checks } from './lib/checks.svelte'
import { fleet, live } from './lib/live.svelte'
import { NAMED_MAX } from './lib/look.svelte'
import { guardPresses } from './lib/press'
import { route } from './lib/route.svelte'
import { enterByCode } from './lib/session.svelte'
import { theme } from './lib/theme.svelte'
import { later } from './lib/views'
import { vms } from './lib/vms.svelte'
import './styles/tokens.css'
import './styles/base.css'

/** So long nothing is shown for want of an answer. */
const PATIENCE_MS = 400
const FIRST = 'first'

/** Until the machines that are shown by name are known: without them it would be drawn twice. */
function named(): Promise<void> {
  return new Promise((resolve) => {
    const stop = fleet.subscribe(['details', 'state'], () => {
      const { state, machines, details } = fleet
      if (state !== 'connecting' && (details.size > 0 || machines === 0 || machines > NAMED_MAX)) {
        stop()
        resolve()
      }
    })
  })
}

async function show(target: HTMLElement): Promise<void> {
  // the numbers that came early are kept until a view looks at them
  fleet.look(FIRST, Array.from({ length: NAMED_MAX }, (_, i) => i))
  const picture = Promise.all([live.start(), vms.begin(), apps.refresh(), checks.refresh(), named()])
  later[route.view]?.().catch(() => undefined) // the shell tells of it
  await Promise.race([picture, new Promise((resolve) => window.setTimeout(resolve, PATIENCE_MS))])
  vms.take(fleet.changes, fleet.resyncs)
  mount(App, { target })
  flushSync()
  fleet.look(FIRST, [])
}

theme.apply()
guardPresses()
const target = document.getElementById('app')
if (target !== null) {
  void enterByCode().then(() => show(target))
  window.addEventListener('hashchange', () => void enterByCode())
}
