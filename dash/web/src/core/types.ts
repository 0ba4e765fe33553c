/*
 * types - the seam between the core (plain TypeScript: bytes, columns, canvas; no framework) and the
 * views (Svelte). The wire's layout is docs/reference/HTTP.md; the names there are the names here.
 */

/** A machine's cell: one byte. 0: no such machine. Values of dash/core/picture.h. */
export const CELL_LEVEL = 0x1f
export const CELL_CORDONED = 0x20
export const CELL_MACHINE = 0x80
/** When the dash is silent for so long everything is stale. */
export const STALE_MS = 3000

export interface Region {
  readonly index: number
  readonly code: string
  readonly city: string
  readonly country: string
  /** "operational" | "degraded" | "maintenance" | "offline", by the regions file. */
  readonly status: string
  readonly latitude: number | null
  readonly longitude: number | null
  readonly machines: number
  readonly cordoned: number
  readonly coresTotal: number
  readonly coresFree: number
  readonly memoryTotal: number
  readonly memoryFree: number
  readonly staleMs: number
  /** Of the machines: their owner cannot be asked, and the sums hold them as they were last heard. */
  readonly unreachable: number
  /** Of all kinds. Like cores, those of a cordoned machine are not free. */
  readonly devices: number
  readonly devicesFree: number
  /** The machines that are down, and those whose last cleaning has failed. */
  readonly down: number
  readonly failing: number
}

/** Exact numbers of one machine: told of those that somebody looks at (Fleet.look). */
export interface Detail {
  readonly index: number
  readonly name: string
  readonly slice: string
  readonly region: number
  readonly cores: number
  readonly coresFree: number
  readonly memory: number
  readonly memoryFree: number
  readonly cordoned: boolean
  /** "free", "full", "cleaning", "down" or "cordoned". Fleet.unreachable overrides it. */
  readonly state: string
  readonly devices: number
  readonly devicesFree: number
  /** Its last cleaning has failed. */
  readonly failing: boolean
}

/** Why a machine, or a part of it, is closed although nobody holds it. */
export interface Care {
  /** "cleaning", "cleaning_shares" or "down". */
  readonly state: string
  readonly sinceMs: number
  /** Of a cleaning: "waiting", "running", "paused" or "stopping". */
  readonly phase: string
  readonly failures: number
  /** Of the last failed cleaning, or of the failed check. */
  readonly output: string
  readonly lastOwner: string
}

export interface Change {
  readonly slice: string
  readonly seq: number
  /** "machine_added", "machine_resized", "machine_removed", "vm_started", "vm_changed", "vm_destroyed", ... */
  readonly type: string
  readonly timeMs: number
  readonly vm: string
  readonly name: string
  readonly machine: string
  readonly region: string
  readonly cores: number
  readonly memory: number
  /** Of the VM after it: "creating", "started", ...; "": it is about no VM. */
  readonly state: string
  /** Who asked for it; "": nobody did, or it is not known. */
  readonly by: string
  /** What has happened: a key of KINDS in lib/event-kinds.ts. */
  readonly kind: string
  /** Of a booking. */
  readonly startsMs?: number
  /** When the allocation was to end, as of this change. */
  readonly endsMs?: number
  /** Why `by` has destroyed the VM. Only the history tells it. */
  readonly endReason?: string
  /** Likewise the rest. The cause is "expired", "released", "lease_lost" or "destroyed". */
  readonly endCause?: string
  readonly cordonReason?: string
  /** Of a failed check or cleaning. */
  readonly careOutput?: string
  /** The guest, or the other party of a hand-over. */
  readonly otherUser?: string
  readonly reservation?: { readonly owner: string; readonly devices: string }
}

export interface MemberSlice {
  readonly slice: string
  readonly epoch: number
}
export interface Member {
  readonly name: string
  readonly region: string
  readonly roles: string
  readonly state: 'alive' | 'suspect' | 'dead' | 'left'
  readonly serving: boolean
  readonly self: boolean
  readonly address: string
  readonly version: string
  readonly note: string
  readonly rttUs: number
  readonly sinceMs: number
  readonly generation: number
  readonly slices: readonly MemberSlice[]
  /** It runs programs in VMs, now. */
  readonly runs: boolean
}

export interface Who {
  readonly subject: string
  /** "regions" | "launch" | "read" | "destroy" | "watch" | "admin" | "run" */
  readonly scopes: readonly string[]
  readonly expiresMs: number
}

export interface Vm {
  readonly id: string
  readonly name: string
  readonly region: string
  readonly machine: string
  readonly cores: number
  /** 0: it shares the CPU; null: all of `cores` are reserved. */
  readonly reservedCores: number | null
  readonly memory: number
  readonly state: string
  readonly slice: string
  readonly createdMs: number
  readonly destroyedMs: number
  readonly subject: string
  /** The release of the app that it is a copy of; 0: it is none. */
  readonly release: number
  /** Null: nothing runs in it, it is an allocation. */
  readonly program: Program | null
  /** Its machine is unreachable, so `state` is only the last known one. */
  readonly unobserved?: boolean
  /** Absent while only an event has told of the VM. */
  readonly terms?: Terms
}

/** What a VM has been given, and for how long. */
export interface Terms {
  /** Of a booking that has not started. */
  readonly startsMs?: number
  /** 0: it has no end. Of a held VM, this is the end of its lease. */
  readonly endsMs: number
  /** Of its machine. */
  readonly address: string
  readonly labels: readonly string[]
  readonly where: readonly string[]
  readonly notWith: readonly string[]
  /** "fpga=0 gpu=2,3" */
  readonly devices: string
  readonly whole: boolean
  readonly reserved: boolean
  /** A running command renews it, at most until `limitMs` if that is not 0. */
  readonly held: boolean
  readonly limitMs: number
  readonly revokedBy: string
  /** Why that user has destroyed it. */
  readonly endReason: string
  readonly replacedBy: string
  /** It has passed a waiter, so nobody can extend it. */
  readonly fixedEnd: boolean
  /** Not 0: it was shortened for being idle, from this end. */
  readonly formerEndMs: number
  /** A booking whose time has passed without a start. It blocks nobody. */
  readonly missed: boolean
  readonly maintenance: boolean
  readonly guests: readonly string[]
  readonly offeredTo: string
}

export interface Program {
  /** A page that this browser can open; "": there is none, or not now. */
  readonly url: string
  /** The host and port of its page, even if this browser cannot reach them. May be empty. */
  readonly address: string
  readonly node: string
  readonly healthy: boolean
  /** Of its last end; null: none, or not so. */
  readonly exitCode: number | null
  readonly signal: number | null
  /** "memory" | "unhealthy" | "runtime" | "lost" | "host", or "": exit code and signal say it. */
  readonly reason: string
  readonly restarts: number
}

/** connecting: never had a picture. live. stale: the dash is silent for STALE_MS or the socket is gone:
 * everything is shown hatched. signedout: 401. */
export type LinkState = 'connecting' | 'live' | 'stale' | 'signedout'

/** Cells that changed; may name one twice. */
export interface Dirty {
  readonly all: boolean
  readonly count: number
  readonly indices: Uint32Array
}

/**
 * Everything live, as columns; one per page (src/core/fleet.ts: `createFleet()`). Plain callbacks,
 * no framework: a view subscribes and copies what it shows into its own state, at most once a frame.
 */
export interface Fleet {
  /** Columns by machine index; `count` of them are in use. Replaced when they grow. */
  readonly cells: Uint8Array
  readonly regionOf: Uint16Array
  readonly count: number
  readonly machines: number
  /** A bit for each machine, from the lowest of each byte on: its owner cannot be asked. It may be
   * shorter than the columns. Replaced when any bit changes. */
  readonly unreachable: Uint8Array
  /** What changed since 'cells' subscribers were called before: right only while one is called. */
  readonly dirty: Dirty
  readonly regions: readonly Region[]
  readonly members: readonly Member[]
  /** The latest changes, newest first, at most 200. */
  readonly changes: readonly Change[]
  readonly details: ReadonlyMap<number, Detail>
  readonly state: LinkState
  readonly who: Who | null
  /** Of the dash: its node's name, its own region, cluster, version. */
  readonly node: { name: string; region: string; cluster: string; version: string }
  /** How long ago (ms) the oldest change of the frame painted last had happened when the next animation
   * frame began; for benches. */
  readonly latencyMs: number
  /** The same, when the views had just drawn it: without the frame that brings it to the screen. */
  readonly drawnMs: number
  readonly frames: number
  /** Cells that frames changed, ever. */
  readonly words: number
  readonly gaps: number
  readonly resyncs: number
  /** Messages of the dash that could not be read, or did not fit the picture. */
  readonly unreadable: number
  /** What may have changed since a subscriber was called last. */
  subscribe(what: readonly FleetPart[], changed: () => void): () => void
  /** Machines (at most 512) whose exact numbers are wanted by `viewer`, in place of its last ones. */
  look(viewer: string, indices: readonly number[]): void
  /** FNV-1a 32 over the cells of all machines by index; for tests. */
  hash(): number
  /** How to sign in anew when a dash that began a new life knows no session: true when it took it, false
   * when it refused, rejects when it did not answer. Null: nobody can without a person. */
  renewBy(renew: (() => Promise<boolean>) | null): void
  start(): void
  stop(): void
}
export type FleetPart =
  | 'cells'
  | 'regions'
  | 'members'
  | 'changes'
  | 'details'
  | 'state'
  | 'layout'
