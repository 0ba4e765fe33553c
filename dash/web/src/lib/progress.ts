/*
 * progress - the notices of a long operation, as a page shows them. Pure.
 */
import type { Action } from './actions'

export interface Notice {
  readonly level: 'output' | 'step' | 'info' | 'note' | 'warning'
  readonly code: string | null
  readonly subject: string | null
  readonly text: string
  readonly action: Action | null
  readonly done_bytes: number
  /** 0: unknown, or the step is no transfer. */
  readonly total_bytes: number
}

/** Advice to run a command whose job a page or a button does. */
const COMMAND = /(?:[:;.] +(?:see |run |the whole log: )?|^the whole log: )[`']?flyrpc (?:ps|logs|apps show|rollback|scale|restart|protect|backup check)\b[^\n]*$/

/** Shortens an error or a cause for display. */
export function plain(text: string): string {
  return text.replace(COMMAND, '')
}

export interface Progress {
  /** The latest notice of each step. */
  readonly steps: readonly Notice[]
  /** With the notes: what stays on the page after a success. */
  readonly warnings: readonly Notice[]
  /** Remarks, and the output of a build. */
  readonly details: readonly Notice[]
}

export function progressOf(notices: readonly Notice[]): Progress {
  const of = (...levels: Notice['level'][]): Notice[] => notices.filter((one) => levels.includes(one.level))
  return {
    steps: of('step').filter((one, i, all) => one.code !== all[i + 1]?.code || one.subject !== all[i + 1]?.subject),
    warnings: [...new Map(of('warning', 'note').map((one) => [one.text, one])).values()],
    details: of('info', 'output'),
  }
}

/** The texts that are left when the operation has ended. */
export function resultsOf(notices: readonly Notice[]): string[] {
  return notices.filter((one) => one.level !== 'step').map((one) => one.text)
}
