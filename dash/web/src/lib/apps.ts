/*
 * apps - an element of GET /v1/apps as the pages show it. Pure.
 */
import type { Entrance } from '../app/types'
import { isObject, number, text, type Json } from './api'
import { plain } from './progress'
import { appLink } from './reach'
import type { Look, Tone } from './status'
import { happenings, type Happening } from './story'

export interface App {
  readonly name: string
  readonly owner: string
  readonly collaborators: readonly string[]
  /** The live release, or the first one while it is being deployed. */
  readonly release: number
  /** The app awaits its first release. */
  readonly pending: boolean
  /** Lists leave out a pending app, unless a user has created it on purpose. */
  readonly listed: boolean
  readonly holdsName: boolean
  readonly desired: number
  readonly healthy: number
  /** The declared replica count of the main process, even while the app is stopped. */
  readonly count: number
  readonly stopped: boolean
  /** The release that is being rolled out, or 0. */
  readonly rollout: number
  readonly look: Look
  /** Why fewer replicas are healthy than desired, or what a rollout waits for. May be empty. */
  readonly cause: string
  /** An address that this browser can open. May be empty. */
  readonly url: string
  /** Where the app is besides `url`, or that it is private. May be empty. */
  readonly ports: string
  readonly hasVolumes: boolean
  readonly entrances: readonly Entrance[]
  /** It has an automatic port, and is not public. */
  readonly followsCluster: boolean
  /** Newest first. */
  readonly events: readonly Happening[]
  /** By VM, the names of its replicas: "shop/db", or only the app's if it has one process. */
  readonly replicaNames: ReadonlyMap<string, string>
  /** Whether the app would survive the loss of a host, as a sentence. Empty if the cluster does not tell. */
  readonly hostLoss: string
  /** Of a database: the app that it belongs to. Otherwise empty. */
  readonly databaseOf: string
  /** Of a database: the apps that use it. */
  readonly databaseUsers: readonly string[]
  /** Its own databases, and those that other apps use too. */
  readonly databases: readonly string[]
  readonly sharedDatabases: readonly string[]
}

function hostLossOf(from: Json): string {
  const loss = from['host_loss']
  if (!isObject(loss)) {
    return ''
  }
  const verdict =
    loss['survives'] === true ? 'Survives the loss of a host.' : `Would not survive the loss of a host: ${plain(text(loss, 'cause'))}.`
  return text(loss, 'note') === '' ? verdict : `${verdict} Note: ${text(loss, 'note')}.`
}

function portsOf(from: Json): string {
  if (from['private'] === true) {
    return 'private'
  }
  if (text(from, 'port_url').startsWith('tcp://')) {
    return text(from, 'port_url')
  }
  const stable = number(from, 'port') !== 0 ? [`port ${number(from, 'port')}`] : []
  const published = listOf(from, 'published')
    .filter(isObject)
    .map((one) => `${number(one, 'port')}/${text(one, 'protocol')}`)
  return [...stable, ...(published.length > 0 ? [`publishes ${published.join(' ')}`] : [])].join(', ')
}

const TONES: Readonly<Record<string, Tone>> = {
  running: 'ok',
  updating: 'busy',
  starting: 'busy',
  stopping: 'busy',
  stopped: 'idle',
  sleeping: 'idle',
  failed: 'bad',
  unhealthy: 'bad',
}

/** The cluster's judgement prevails over the state's own tone. The checks report warnings. */
const HEALTH_TONES: Readonly<Record<string, Tone>> = { pending: 'busy', degraded: 'warn', unknown: 'warn', down: 'bad' }

function listOf(from: Json, name: string): unknown[] {
  const value: unknown = from[name]
  return Array.isArray(value) ? value : []
}

function lookOf(from: Json, rollout: number): Look {
  const state = text(from, 'state')
  const failsRequests = listOf(from, 'problems').some((one) => isObject(one) && one['kind'] === 'requests')
  const tone = failsRequests ? 'bad' : HEALTH_TONES[text(from, 'health')]
  if (state === 'pending') {
    return { tone: 'idle', word: 'not deployed yet' }
  }
  if (rollout !== 0) {
    return { tone: tone === 'bad' ? tone : 'busy', word: `deploying release ${rollout}` }
  }
  if (number(from, 'desired') === 0 && from['stopped'] !== true && (state === 'stopped' || state === 'running')) {
    return { tone: 'idle', word: 'scaled to 0' }
  }
  return { tone: tone ?? TONES[state] ?? 'warn', word: state }
}

function replicaNamesOf(from: Json): Map<string, string> {
  const name = text(from, 'name')
  const several = listOf(from, 'processes').length > 1
  return new Map(
    listOf(from, 'replicas')
      .filter(isObject)
      .map((one) => [text(one, 'id'), several && text(one, 'process') !== '' ? `${name}/${text(one, 'process')}` : name]),
  )
}

function linkOf(from: Json): string {
  const portIsOpen = listOf(from, 'audiences').some((one) => isObject(one) && one['kind'] === 'stable_port' && one['audience'] === 'everyone')
  return appLink({ url: text(from, 'url'), lanUrl: text(from, 'lan_url'), portUrl: text(from, 'port_url'), portIsOpen })
}

export function appOf(from: Json): App {
  const rollout = isObject(from['rollout']) ? number(from['rollout'], 'release') : 0
  const [main] = listOf(from, 'processes')
  return {
    name: text(from, 'name'),
    owner: text(from, 'owner'),
    collaborators: listOf(from, 'collaborators').map(String),
    release: number(from, 'release'),
    pending: from['state'] === 'pending',
    listed: from['state'] !== 'pending' || from['created'] === true,
    holdsName: from['holds_name'] !== false,
    desired: number(from, 'desired'),
    healthy: number(from, 'healthy'),
    count: isObject(main) ? number(main, 'count') : number(from, 'desired'),
    stopped: from['stopped'] === true,
    rollout,
    look: lookOf(from, rollout),
    cause: text(from, 'cause'),
    url: linkOf(from),
    ports: portsOf(from),
    hasVolumes: listOf(from, 'processes').some((one) => isObject(one) && listOf(one, 'volumes').length > 0),
    entrances: listOf(from, 'audiences') as Entrance[],
    followsCluster: number(from, 'port') !== 0 && from['public'] !== true,
    events: happenings(text(from, 'name'), listOf(from, 'history'), text(from, 'owner')),
    replicaNames: replicaNamesOf(from),
    hostLoss: hostLossOf(from),
    databaseOf: text(from, 'database_of'),
    databaseUsers: listOf(from, 'database_users').map(String),
    databases: listOf(from, 'databases').map(String),
    sharedDatabases: listOf(from, 'shared_databases').map(String),
  }
}

/** Apps that need attention come first. The others stay in the order of their names. */
export function appsOf(answer: Json): App[] {
  const order = { bad: 0, warn: 1, busy: 2, ok: 2, idle: 2, shut: 2 }
  return listOf(answer, 'list')
    .filter(isObject)
    .map(appOf)
    .sort((a, b) => order[a.look.tone] - order[b.look.tone] || (a.name < b.name ? -1 : 1))
}

/** Moves each database directly below its app, if the list has that app. */
export function withDatabasesBelow(apps: readonly App[]): App[] {
  const belongs = (database: App, app: App): boolean => database.databaseOf === app.name && database.owner === app.owner
  const databases = apps.filter((one) => one.databaseOf !== '' && apps.some((app) => belongs(one, app)))
  return apps.filter((one) => !databases.includes(one)).flatMap((app) => [app, ...databases.filter((one) => belongs(one, app))])
}
