/*
 * types - the JSON of the routes below /v1/backups, as docs/openapi.json describes it.
 */
import type { Notice } from '../lib/progress'

export interface Settings {
  readonly repository: string
  readonly node: string | null
  readonly interval_s: number
  readonly keep: { readonly last: number; readonly daily: number; readonly weekly: number; readonly monthly: number }
  /** The names of the credentials that the cluster has. */
  readonly stored: readonly string[]
}

export interface Status {
  readonly enabled: boolean
  /** Only admins get them. */
  readonly settings: Settings | null
  readonly last: { readonly started_at: string; readonly error: string | null; readonly succeeded_at: string | null } | null
  readonly running_on: string | null
  readonly next_at: string | null
  readonly volumes: readonly { readonly name: string; readonly owner: string; readonly state: string; readonly time: string | null; readonly error: string | null }[]
  readonly skipped: readonly string[]
  readonly one_by_one: readonly string[]
}

export interface Backup {
  readonly id: string
  readonly time: string
  readonly apps: number
  readonly volumes: number
  readonly bytes: number
  readonly complete: boolean
  readonly this_cluster: boolean
}

export interface Content {
  readonly kind: string
  readonly name: string
  readonly owner: string
  /** Null for a volume that has never been copied. */
  readonly snapshot: string | null
}

/** Each kind of job fills in some of these. */
export interface Result {
  readonly error?: { readonly message: string }
  readonly backups?: readonly Backup[]
  readonly contents?: readonly Content[]
  readonly backup?: string
  readonly planned?: readonly string[]
  readonly existing?: readonly string[]
  readonly notes?: readonly string[]
  readonly left_out?: readonly string[]
}

export interface Job {
  readonly id: string
  readonly node: string
  readonly ended: boolean
  /** Absent in a job that an older page has stored. */
  readonly notices?: readonly Notice[]
  readonly next_line: number
  readonly result: Result | null
}
