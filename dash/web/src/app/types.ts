/*
 * types - the JSON of the app routes, as docs/openapi.json describes it. The node that serves this page also
 * serves these routes, so both always have the same version.
 */
import type { DatabaseKind } from './databases'

export interface Process {
  readonly name: string
  readonly count: number
  readonly memory_bytes: number
  /** Present if the process shares memory, so that `memory_bytes` is only a limit. */
  readonly reserved_memory_bytes?: number
  readonly desired?: number
  readonly healthy?: number
  readonly cause?: string | null
  readonly cores: number
  readonly volumes: readonly string[]
  /** It is a database server, which the cluster gives no second replica. */
  readonly runs_database: boolean
  /** Present with `reserved_memory_bytes`. 0: the process shares the CPU. */
  readonly reserved_millicores?: number
}

export interface Replica {
  readonly id: string
  readonly release: number
  readonly state: string
  readonly cause: string | null
  readonly machine: string
  readonly process: string | null
  readonly healthy: boolean
  readonly restarts: number
}

export interface AppEvent {
  readonly type: string
  readonly time: string
  readonly by: string | null
  readonly text: string
  readonly release: number | null
  /** Of a failed release: why, and the replica whose log shows more. */
  readonly failure: string | null
  readonly replica: string | null
  readonly warning: string | null
  readonly change_summary: readonly { readonly kind: string }[]
  /** At the end of a rollout: the release's source, and why it was made. */
  readonly source: string | null
  readonly what: string | null
  /** The summary of what a failed release would have changed. */
  readonly attempted: object | null
  readonly rollback?: { readonly release: number; readonly service: string | null }
}

export interface Published {
  readonly port: number
  readonly target: number
  readonly protocol: string
  readonly audience: 'machine' | 'everyone'
  readonly process: string
}

/** One way into an app. */
export interface Entrance {
  readonly kind: string
  readonly address: string | null
  readonly process: string | null
  readonly audience: 'machine' | 'lan' | 'everyone' | 'users' | 'app' | 'nobody'
  readonly added_by: string | null
  /** These four are for a link or a shared network. */
  readonly direction?: 'in' | 'out' | 'both' | 'none'
  readonly owner?: string | null
  readonly own_link?: boolean
  readonly from_vm?: boolean
}

export interface Detail {
  readonly release: number
  readonly revision: number
  readonly processes: readonly Process[]
  readonly replicas: readonly Replica[]
  readonly schedules: readonly { readonly name: string; readonly times: string }[]
  readonly time_zone: string
  readonly source: string | null
  readonly follow: { readonly url: string; readonly branch: string | null; readonly by: string | null; readonly commit: string | null; readonly failure: string | null } | null
  readonly region: string | null
  readonly network: string | null
  readonly failover: string | null
  readonly failover_s: number | null
  readonly rollout: { readonly release: number; readonly phase: string; readonly by: string | null; readonly source: string | null } | null
  readonly history: readonly AppEvent[]
  readonly published: readonly Published[]
  readonly address_warnings: readonly string[]
  readonly audiences: readonly Entrance[]
  readonly public: boolean
  readonly private: boolean
  readonly port: number | null
  readonly lan_url: string | null
  readonly may_change: boolean
  readonly unknown_collaborators: readonly string[]
  readonly database_kind: DatabaseKind | null
  /** Of a database: the app whose protection and standby include it. */
  readonly protected_with: string | null
  readonly protection: { readonly paused: boolean; readonly sync?: boolean; readonly failover_s?: number; readonly takeover_s?: number | null } | null
  readonly host_loss: { readonly survives: boolean; readonly cause: string | null; readonly activity: string | null; readonly sync?: string | null; readonly note?: string | null } | null
}

/** A setting's value in the live release. */
export interface Effective {
  readonly name: string
  /** Null if it contains a secret. */
  readonly value: string | null
  /** Null if the release does not record it. */
  readonly source: 'option' | 'file' | 'default' | null
}

export interface ProcessConfig {
  readonly name: string
  readonly image: string | null
  readonly command: string | null
  /** A value is null if it contains a secret. */
  readonly env: readonly { readonly name: string; readonly value: string | null; readonly persistent: boolean }[]
  readonly secrets: readonly string[]
  /** The options that later deploys keep. A flag has an empty text, and a value is null if it contains a secret. */
  readonly options: Readonly<Record<string, string | readonly string[] | null>>
  readonly settings: readonly Effective[]
  readonly mounts: readonly { readonly volume: string; readonly path: string; readonly read_only: boolean }[]
}

export interface Config {
  readonly release: number
  /** Only the services of a Compose project have variables of their own. */
  readonly compose: boolean
  /** The names of the apps and VMs that it links to. */
  readonly links: readonly string[]
  readonly processes: readonly ProcessConfig[]
  readonly schedules: readonly { readonly name: string; readonly times: string; readonly command: string | null }[]
}

export interface Difference {
  readonly process: string
  readonly kind: string
  readonly name: string
  readonly change: 'added' | 'removed' | 'changed'
  readonly from: string | null
  readonly to: string | null
  /** A user has set this variable or schedule after a deploy. */
  readonly persistent?: boolean
}

export interface Release {
  readonly release: number
  readonly deployed_at: string
  readonly from: string
  readonly repository: string | null
  readonly branch: string | null
}

export interface Route {
  readonly path: string
  readonly service: string | null
  readonly port: number | null
  readonly redirect: string | null
  readonly user: string | null
  readonly stripped_prefix?: string | null
  readonly exempt_paths?: readonly string[]
  readonly problem: string | null
  readonly open_addresses: readonly string[]
}

export interface Domain {
  readonly routes: readonly Route[]
  readonly dashboard: boolean
  readonly name: string
  readonly state: string
  readonly url: string | null
  readonly method: string
  readonly certificate: { readonly issuer: string; readonly not_after: string | null } | null
  readonly order: { readonly progress: string | null } | null
  readonly error: string | null
}

export interface Volume {
  readonly name: string
  readonly disk: {
    readonly machine: string
    readonly size_bytes: number
    readonly used_bytes: number
    readonly free_bytes: number | null
    readonly thin: boolean
    readonly growing_to_bytes: number | null
    readonly busy: boolean
    readonly percent: number
    readonly error: string | null
    readonly snapshots: readonly { readonly number: number; readonly time: string; readonly bytes: number }[]
  } | null
  readonly standby: {
    readonly state: string
    readonly cause: string | null
    readonly primary: string | null
    readonly primary_reachable: boolean
    readonly machine: string | null
    readonly time_ms: number | null
    readonly age_ms: number | null
    readonly age_estimated: boolean
    readonly percent: number
    readonly failover_s: number
    readonly sync?: string | null
  } | null
  readonly backup: { readonly state: string; readonly age_ms: number | null; readonly error: string | null } | null
}

export interface Volumes {
  readonly volumes: readonly Volume[]
  readonly backups: {
    readonly next?: string | null
    readonly enabled: boolean
    readonly running: boolean
    readonly error: string | null
    readonly skipped?: readonly string[]
    readonly one_by_one?: readonly string[]
  } | null
  readonly warnings: readonly string[]
}

export interface LogLine {
  readonly time: string
  readonly from: string
  readonly text: string
  readonly vm: string
  readonly offset: number
  readonly machine: string
  readonly process: string
  readonly release: number
}

export interface LogPage {
  readonly lines: readonly LogLine[]
  /** The cursor for older lines. */
  readonly next: string | null
  readonly warnings: readonly string[]
}
