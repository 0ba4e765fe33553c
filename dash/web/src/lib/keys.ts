/*
 * keys - the keyboard of the whole page. Nothing of it acts while somebody types into a field or a
 * dialog is open; keys with Ctrl, Alt or Meta belong to the browser.
 */
import { NUMBERED, route } from './route.svelte'
import { theme } from './theme.svelte'

export interface Shortcut {
  readonly keys: string
  readonly does: string
}

export const SHORTCUTS: readonly { readonly part: string; readonly all: readonly Shortcut[] }[] = [
  {
    part: 'Everywhere',
    all: [
      { keys: '1 to 9', does: NUMBERED.map((place) => place.title).join(', ') },
      { keys: 'g then o a d m r p s v e h q u', does: 'Go to overview, apps, data, machines, reservations, users (p), settings, VMs, members (e), history, queues, useless' },
      { keys: '/', does: 'Search this view' },
      { keys: 'Esc', does: 'Leave the field or close the dialog' },
      { keys: 't', does: 'Switch the theme: automatic, light or dark' },
      { keys: 'c', does: 'Toggle the colour-blind palette' },
      { keys: '?', does: 'Show keyboard shortcuts' },
    ],
  },
  {
    part: 'Machine grid',
    all: [
      { keys: '← ↑ → ↓', does: 'Move between machines while the grid has focus' },
      { keys: 'Tab', does: 'Move from the grid to the table' },
    ],
  },
]

const GO: Readonly<Record<string, string>> = {
  o: '/',
  a: '/apps',
  d: '/backups',
  p: '/users',
  v: '/vms',
  m: '/machines',
  r: '/reservations',
  e: '/members',
  h: '/history',
  u: '/useless',
  q: '/work',
  s: '/settings',
}

const AFTER_G_MS = 1500

export interface KeyActions {
  readonly find: () => boolean
  readonly help: () => void
}

function typing(target: EventTarget | null): boolean {
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || target.closest('input, textarea, select, code-editor, [role="grid"], [role="application"]') !== null)
  )
}

export function listen(actions: KeyActions): () => void {
  let goUntil = 0
  function onkeydown(event: KeyboardEvent): void {
    if (event.ctrlKey || event.altKey || event.metaKey || event.isComposing || event.repeat) {
      return
    }
    if (event.key === 'Escape' && event.target instanceof HTMLInputElement && 'filter' in event.target.dataset) {
      event.target.blur()
      return
    }
    if (typing(event.target) && !(event.target instanceof HTMLElement && event.target.closest('[role="grid"]') !== null && /^[1-9?/gtc]$/.test(event.key))) {
      return
    }
    if (document.querySelector('dialog[open]') !== null || document.querySelector('[data-signin]') !== null) {
      return
    }
    const going = event.timeStamp < goUntil
    goUntil = 0
    const place = going ? GO[event.key] : NUMBERED[Number(event.key) - 1]?.path
    if (place !== undefined) {
      event.preventDefault()
      route.go(place)
      return
    }
    if (going) {
      return
    }
    switch (event.key) {
      case 'g':
        goUntil = event.timeStamp + AFTER_G_MS
        break
      case '/':
        if (actions.find()) {
          event.preventDefault()
        }
        break
      case '?':
        event.preventDefault()
        actions.help()
        break
      case 't':
        theme.next()
        break
      case 'c':
        theme.choosePalette(theme.palette === 'safe' ? 'standard' : 'safe')
        break
      default:
    }
  }
  window.addEventListener('keydown', onkeydown)
  return () => window.removeEventListener('keydown', onkeydown)
}
