/*
 * live - the core's picture as Svelte state. The core calls back at most once a frame; the parts that
 * changed are copied then, so that the same frame shows them.
 */
import { dropAnswers } from '../core/early'
import { createFleet } from '../core/fleet'
import {
  STALE_MS,
  type Change,
  type Fleet,
  type FleetPart,
  type LinkState,
  type Member,
  type Region,
  type Who,
} from '../core/types'
import { isSilent } from '../core/words'

/** The page's one picture. */
export const fleet: Fleet = createFleet()

/** Words that change more often than this cannot be read. The first change after a pause shows at once;
 * cells and cards are not held back at all. */
const PACE_MS: Partial<Record<FleetPart, number>> = { regions: 100, changes: 250 }

const ALL: FleetPart[] = ['state', 'regions', 'members', 'changes', 'layout']

class Live {
  link = $state<LinkState>('connecting')
  who = $state.raw<Who | null>(null)
  node = $state.raw({ name: '', region: '', cluster: '', version: '' })
  regions = $state.raw<readonly Region[]>([])
  members = $state.raw<readonly Member[]>([])
  /** Changes when a node dies or returns. That changes the state of its VMs without an event. */
  readonly absent = $derived(this.members.filter((one) => ['dead', 'left'].includes(one.state)).map((one) => one.name).join())
  /** Newest first. */
  changes = $state.raw<readonly Change[]>([])
  /** Identifies the latest change of a machine's row or cordon. */
  machineChange = $state('')
  machines = $state(0)
  /** Counts changes of which machines there are and of what region. */
  layout = $state(0)
  /** The wall clock, once a second: ages go by it. */
  now = $state(Date.now())
  /** How often the picture had to be fetched again. */
  resyncs = $state(0)

  #heard = new Map<Region, number>()
  #dirty = new Set<FleetPart>()
  #due = false
  #shown = new Map<FleetPart, number>()
  #timer = 0
  #lostAt = 0
  #settle: () => void = () => undefined

  /** Until it is known how the cluster is, or that nobody is signed in. */
  start(): Promise<void> {
    for (const part of ALL) {
      fleet.subscribe([part], () => this.#mark(part))
    }
    window.setInterval(() => {
      if (!document.hidden) {
        this.now = Date.now()
      }
    }, 1000)
    fleet.start()
    this.#copy('state')
    return new Promise((resolve) => (this.#settle = resolve))
  }

  /** After signing in: with the new cookie. */
  restart(): void {
    dropAnswers()
    fleet.stop()
    fleet.start()
    this.#copy('state')
  }

  #mark(part: FleetPart): void {
    this.#dirty.add(part)
    if (!this.#due) {
      this.#due = true
      queueMicrotask(() => this.#flush())
    }
  }

  #flush(): void {
    this.#due = false
    const now = performance.now()
    let wait = Infinity
    for (const part of [...this.#dirty]) {
      const left = (this.#shown.get(part) ?? -Infinity) + (PACE_MS[part] ?? 0) - now
      if (left > 0) {
        wait = Math.min(wait, left)
        continue
      }
      this.#dirty.delete(part)
      this.#shown.set(part, now)
      this.#copy(part)
    }
    if (this.link !== 'connecting') {
      this.#settle()
    }
    window.clearTimeout(this.#timer)
    if (wait !== Infinity) {
      this.#timer = window.setTimeout(() => this.#flush(), wait)
    }
  }

  #copy(part: FleetPart): void {
    switch (part) {
      case 'state':
        if (fleet.state !== 'live' && this.link === 'live') {
          // it is called stale when it has been silent for so long already
          this.#lostAt = Date.now() - STALE_MS
        }
        this.link = fleet.state
        this.who = fleet.who
        this.node = { ...fleet.node }
        this.resyncs = fleet.resyncs
        break
      case 'regions': {
        const now = Date.now()
        const heard = new Map<Region, number>()
        for (const region of fleet.regions) {
          heard.set(region, this.#heard.get(region) ?? now - Math.min(region.staleMs, now))
        }
        this.#heard = heard
        this.regions = fleet.regions.slice()
        break
      }
      case 'members':
        this.members = fleet.members.slice()
        break
      case 'changes': {
        const latest = fleet.changes.find((change) => change.vm === '')
        this.machineChange = latest === undefined ? this.machineChange : `${latest.slice}:${latest.seq}`
        this.changes = fleet.changes.slice()
        break
      }
      case 'layout':
        this.machines = fleet.machines
        this.layout++
        break
    }
  }

  has(scope: string): boolean {
    return this.who?.scopes.includes(scope) ?? false
  }

  /** Nothing newer is known of the region: none of its owners can be asked, or the dash is silent. */
  stale(region: Region): boolean {
    return this.link === 'stale' || isSilent(region)
  }

  /** "last heard 4 s ago" as milliseconds; of wall time, so it goes on counting between frames. */
  silentMs(region: Region): number {
    if (region.staleMs >= STALE_MS) {
      return Math.max(region.staleMs, this.now - (this.#heard.get(region) ?? this.now))
    }
    return this.link === 'stale' ? Math.max(0, this.now - this.#lostAt) : 0
  }

  region(code: string): Region | undefined {
    return this.regions.find((one) => one.code === code)
  }
}

export const live = new Live()
