/*
 * audience - who can reach an app: the one choice of the forms, the request for it, and its result in words. Pure.
 */
import type { Entrance } from './types'

export type Reach = 'everyone' | 'lan' | 'private'
/** Who reaches the automatic ports of an app that is not public. */
export type ClusterAudience = 'everyone' | 'lan'

const isAutomatic = ({ kind }: Entrance): boolean => kind === 'stable_port' || kind === 'host_port'

export function reachOf(app: { readonly private: boolean; readonly public: boolean }, cluster: ClusterAudience): Reach {
  return app.private ? 'private' : app.public ? 'everyone' : cluster
}

/** The settings that turn one choice into another. An app is public only if it has to be. */
export function reachSettings(from: Reach, to: Reach, cluster: ClusterAudience): Record<string, boolean> {
  if (from === to) {
    return {}
  }
  if (to === 'private') {
    return { private: true }
  }
  return { ...(from === 'private' ? { private: false } : {}), public: to === 'everyone' && cluster === 'lan' }
}

/** The entrances that a choice leaves of these. A private app keeps its domains, and those from other apps. */
export function entrancesAfter(all: readonly Entrance[], reach: Reach): Entrance[] {
  if (reach === 'private') {
    return all.filter((one) => one.direction !== undefined || one.kind === 'open' || one.kind === 'domain')
  }
  return all.map((one) => (isAutomatic(one) ? { ...one, audience: reach } : one))
}

const GROUPS = { everyone: 'Everyone', lan: 'Only the LAN', machine: "Only an edge's own machine", users: "All users' apps", app: 'Other apps' } as const

function describe(one: Entrance): string {
  const { kind, address, process } = one
  const words: Readonly<Record<string, string>> = {
    stable_port: address === null ? 'the port that the cluster assigns' : `port ${address}`,
    host_port: "each replica's port on its host",
    published_port: `published port ${address}`,
    host_network: `every port of ${process} on its host`,
    open: `every port of ${process}, through a link`,
    domain: address ?? 'a domain',
  }
  const neighbour = `${one.owner ? `${one.owner}'s ` : ''}${one.from_vm ? 'VM ' : ''}${address}`
  return (words[kind] ?? neighbour) + (one.added_by ? ` (added by ${one.added_by})` : '')
}

const OPEN_TO = { everyone: 'everyone', lan: 'the LAN', machine: "an edge's own machine", users: "all users' apps", app: 'other apps', nobody: 'nobody' } as const

/** The entrances that a collaborator has added, each with its audience. */
export function addedBy(all: readonly Entrance[], user: string): string[] {
  const ways = all.filter((one) => one.added_by === user).map((one) => {
    const way = describe({ ...one, added_by: null })
    return one.direction === undefined ? `${way}, open to ${OPEN_TO[one.audience]}` : `a ${one.kind === 'link' ? 'link' : 'network'} with ${way}`
  })
  return [...new Set(ways)]
}

/** The ways in, by audience, the widest first. A link that only leads out is no way in. */
export function waysIn(all: readonly Entrance[]): { audience: string; who: string; ways: string[] }[] {
  return Object.entries(GROUPS)
    .map(([audience, who]) => ({ audience, who, ways: [...new Set(all.filter((one) => one.audience === audience).map(describe))] }))
    .filter((group) => group.ways.length > 0)
}
