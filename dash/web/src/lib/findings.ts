/*
 * findings - the level of each finding of `flyrpc doctor`, and the page that has its remedy. Pure.
 */
import { buttonOf, type Action, type Button } from './actions'

export type Level = 'ok' | 'warning' | 'problem'

/** From the worst to the least. */
export const HARMS = ['outage', 'degraded', 'risk', 'minor', 'none'] as const
export type Harm = (typeof HARMS)[number]

export interface Subject {
  readonly kind: string
  readonly name: string
}

export interface Finding {
  /** From client/lib/output/finding_rows.h. Null: the page has made this finding. */
  readonly code: string | null
  readonly about: string
  readonly level: Level
  readonly harm: Harm
  readonly subject: Subject | null
  readonly action: Action | null
  /** These two are only shown. */
  readonly summary: string
  readonly mend: string | null
}

/** Red means that something has failed already. */
export function toneOf({ level, harm }: Finding): 'bad' | 'warn' {
  return level === 'problem' && (harm === 'outage' || harm === 'degraded') ? 'bad' : 'warn'
}

export interface Advice {
  /** What to do, in words. May be empty. */
  readonly next: string
  readonly button: Button | null
}

/** For these codes, the page replaces the command. */
const NEXT: Readonly<Record<string, string>> = {
  app_down: '',
  app_degraded: '',
  app_out_of_memory: 'Give the app more memory.',
  backup_failed: 'Fix the cause, and then make a backup.',
  database_unavailable: '',
  link_dangling: "Restore it from the trash, or remove the link in the app's settings.",
  service_stopped: 'Start the service, or scale it to 0.',
}

export function adviceOf({ code, action, mend }: Finding): Advice {
  const button = buttonOf(action)
  return { button, next: NEXT[code ?? ''] ?? button?.next ?? (mend === null ? '' : `Next step: ${mend}`) }
}
