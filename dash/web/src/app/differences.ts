/*
 * differences - the differences between two releases, in words. Pure.
 */
import type { Difference } from './types'

export interface Line {
  /** "Variable MODE changed" */
  readonly what: string
  /** The values that may be shown. */
  readonly from: string | null
  readonly to: string | null
  /** In an app with several processes: those that have this change. */
  readonly processes: readonly string[]
}

function subjectOf({ kind, name }: Difference): string {
  return kind === 'setting' ? name.replaceAll('_', ' ') : `${kind} ${name}`.trim()
}

/** Whether a rollback leaves this as it is now. */
export function survivesRollback({ kind, name, change, persistent }: Difference, restoresEnv: boolean): boolean {
  return kind === 'secret' || (kind === 'setting' && (name === 'memory' || name === 'cores')) || (kind === 'volume' && change === 'removed') || (persistent === true && !restoresEnv)
}

/** "variable MODE, secret KEY" */
export function subjectsOf(differences: readonly Difference[]): string {
  return [...new Set(differences.map(subjectOf))].join(', ')
}

/** The same change in several processes becomes one line. */
export function linesOf(differences: readonly Difference[]): Line[] {
  const lines = new Map<string, Line>()
  for (const one of differences) {
    const same = one.from === one.to && one.from !== null // such as a new image under the same tag
    const line = { what: `${subjectOf(one).replace(/^./, (first) => first.toUpperCase())} ${one.change}`, from: same ? null : one.from, to: one.to }
    const key = JSON.stringify(line)
    lines.set(key, { ...line, processes: one.kind === 'process' ? [] : [...(lines.get(key)?.processes ?? []), one.process] })
  }
  return [...lines.values()]
}
