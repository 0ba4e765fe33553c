/*
 * route - which view the address names. Paths without a dot are all index.html to the server, so
 * every view can be linked, reloaded and gone back to. What a view has selected or filtered stands
 * in the query. A token never does.
 */
export type View =
  | 'overview'
  | 'apps'
  | 'deploy'
  | 'app'
  | 'vms'
  | 'machines'
  | 'reservations'
  | 'keys'
  | 'usage'
  | 'members'
  | 'history'
  | 'useless'
  | 'work'
  | 'settings'
  | 'users'
  | 'backups'
  | 'trash'
  | 'vm'
  | 'machine'
  | 'missing'

export interface Place {
  readonly view: View
  readonly path: string
  readonly title: string
}

/** The menu: first the user's work, and from `INSIDE` on what carries it. */
export const PLACES: readonly Place[] = [
  { view: 'overview', path: '/', title: 'Overview' },
  { view: 'apps', path: '/apps', title: 'Apps' },
  { view: 'backups', path: '/backups', title: 'Data and backups' },
  { view: 'machines', path: '/machines', title: 'Machines' },
  { view: 'reservations', path: '/reservations', title: 'Reservations' },
  { view: 'usage', path: '/usage', title: 'Usage' },
  { view: 'users', path: '/users', title: 'Users' },
  { view: 'settings', path: '/settings', title: 'Settings' },
  { view: 'vms', path: '/vms', title: 'VMs' },
  { view: 'members', path: '/members', title: 'Members' },
  { view: 'history', path: '/history', title: 'History' },
  { view: 'work', path: '/work', title: 'Queues' },
  { view: 'useless', path: '/useless', title: 'Useless machine' },
]
export const INSIDE: View = 'vms'
/** The places of the keys 1 to 9. A newer place has none, so that every key keeps its meaning. */
export const NUMBERED: readonly Place[] = PLACES.filter((place) => place.view !== 'reservations' && place.view !== 'usage').slice(0, 9)

/** Also those that have no entry in the menu. */
export const PAGES: readonly Place[] = [
  ...PLACES,
  { view: 'deploy', path: '/deploy', title: 'Deploy an app' },
  { view: 'keys', path: '/keys', title: 'Your SSH keys' },
  { view: 'trash', path: '/trash', title: 'Trash' },
]

/** Addresses that people have kept, and where the same is now. */
const MOVED: Readonly<Record<string, string>> = {
  '/overview': '/',
  '/fleet': '/machines',
  '/map': '/useless',
  '/launch': '/vms',
  '/events': '/history',
}

/** The address of what `path` and `search` name. */
export function address(path: string, search: string): string {
  const trimmed = path.length > 1 ? path.replace(/\/+$/, '') : path
  const region = trimmed === '/' && new URLSearchParams(search).has('region')
  return (region ? '/machines' : (MOVED[trimmed] ?? trimmed)) + search
}

export function parse(path: string): { view: View; id: string } {
  const one = /^\/(vm|app|machine)\/([0-9A-Za-z-]{1,64})$/.exec(path)
  if (one?.[2] !== undefined) {
    return { view: one[1] as 'vm' | 'app' | 'machine', id: one[2] }
  }
  return { view: PAGES.find((place) => place.path === path)?.view ?? 'missing', id: '' }
}

const CHOSEN = 'chosen'

class Route {
  view = $state<View>('overview')
  /** Of /vm/ID, and the name of /app/NAME and /machine/NAME. */
  id = $state('')
  query = $state.raw(new URLSearchParams())
  /** Counts navigations to another path: the shell then moves the focus to the heading. */
  moves = $state(0)

  /** The address names no view, so the shell may choose the first one. A reload keeps the history's state, and the view. */
  isOpening = $state(window.location.pathname === '/' && window.location.search === '' && window.history.state === null)

  constructor() {
    this.#read()
    window.addEventListener('popstate', () => {
      this.isOpening = false
      this.#read()
      this.moves++
    })
  }

  #read(): void {
    const { pathname, search } = window.location
    const now = address(pathname, search)
    if (now !== pathname + search) {
      window.history.replaceState(CHOSEN, '', now)
    }
    const { view, id } = parse(window.location.pathname)
    this.view = view
    this.id = id
    this.query = new URLSearchParams(search)
  }

  /** `inPlace`: only a part of the view changes, so the focus and the scroll position stay. */
  go(to: string, inPlace = false): void {
    this.isOpening = false
    window.history.pushState(CHOSEN, '', to)
    this.#read()
    if (!inPlace) {
      this.moves++
      window.scrollTo(0, 0)
    }
  }

  /** Ends the opening, at this path. */
  open(path: string): void {
    this.isOpening = false
    window.history.replaceState(null, '', path + window.location.hash)
    this.#read()
  }

  get(name: string): string {
    return this.query.get(name) ?? ''
  }

  /** Changes one word of the query in place: "" takes it away. No new step in the history. */
  set(name: string, value: string): void {
    const query = new URLSearchParams(this.query)
    if (value === '') {
      query.delete(name)
    } else {
      query.set(name, value)
    }
    const text = query.toString()
    window.history.replaceState(null, '', window.location.pathname + (text === '' ? '' : `?${text}`))
    this.query = query
  }

  /** For clicks on links of our own: they change the view and not the page. */
  onclick(event: MouseEvent): void {
    if (event.defaultPrevented || event.button !== 0) {
      return
    }
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) {
      return
    }
    const link = event.target instanceof Element ? event.target.closest('a') : null
    const href = link?.getAttribute('href')
    if (link === null || !href?.startsWith('/') || href.startsWith('//') || link.target !== '' || link.hasAttribute('download')) {
      return
    }
    event.preventDefault()
    this.go(href, 'inPlace' in link.dataset)
  }
}

export const route = new Route()
