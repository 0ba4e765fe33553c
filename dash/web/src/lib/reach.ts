/*
 * reach - which addresses a browser can open, judged by the address at which it has reached the dashboard. Pure.
 */
type Zone = 'machine' | 'mdns' | 'lan' | 'public'

const MACHINE = /^(127\.[\d.]+|0\.0\.0\.0|\[::1?\]|(.*\.)?localhost)$/
const LAN_ADDRESS = /^((10\.\d+|192\.168|169\.254|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\.\d+\.\d+|\[(f[cd]..|fe80):.*)$/
const LAN_NAME = /^([^.:]+|.*\.(lan|home|home\.arpa|internal|ts\.net))$/

/** For each zone of the page, the zones that its browser reaches, the surest first. A loopback page may be a tunnel. */
const REACHES: Readonly<Record<Zone, readonly Zone[]>> = {
  machine: ['public', 'lan', 'machine', 'mdns'],
  mdns: ['public', 'mdns', 'lan'],
  lan: ['public', 'lan'],
  public: ['public'],
}

function zoneOf(host: string): Zone {
  const name = host.replace(/\.$/, '')
  return MACHINE.test(name) ? 'machine' : name.endsWith('.local') ? 'mdns' : LAN_ADDRESS.test(name) || LAN_NAME.test(name) ? 'lan' : 'public'
}

/** Null: the text is no address of a page. */
function parse(url: string): URL | null {
  try {
    return /^https?:\/\//.test(url) ? new URL(url) : null
  } catch {
    return null
  }
}

function pageHost(): string {
  return typeof location === 'undefined' ? 'localhost' : location.hostname
}

/** The first of the addresses in the surest zone. Empty: this browser can open none. */
export function reachable(urls: readonly string[], here = pageHost()): string {
  const zones = urls.map((url) => parse(url)).map((url) => (url === null ? null : zoneOf(url.hostname)))
  const best = REACHES[zoneOf(here)].find((zone) => zones.includes(zone))
  return best === undefined ? '' : (urls[zones.indexOf(best)] ?? '')
}

export interface AppAddresses {
  /** By a domain or name, if the app has one. */
  readonly url: string
  readonly lanUrl: string
  /** The stable port, on which every edge listens. */
  readonly portUrl: string
  /** That port accepts clients outside the LAN. */
  readonly portIsOpen: boolean
}

/** A server behind NAT knows only its private address, so its port is then linked at the page's own host. */
export function appLink(app: AppAddresses, here = pageHost()): string {
  const port = parse(app.portUrl)
  const direct = reachable([app.url, app.lanUrl, app.portUrl], here)
  if (direct !== '' || port === null || !app.portIsOpen || zoneOf(port.hostname) === 'machine') {
    return direct
  }
  port.hostname = here
  return port.href
}
