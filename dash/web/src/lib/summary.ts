/*
 * summary - the lines of a change's summary. Pure.
 */
export interface SummaryLine {
  readonly action: string
  readonly text: string
  /** Something is removed, or an edit has no effect. */
  readonly loss: boolean
}

const SHOWN = 8

/** Every loss is shown. `hidden` counts the other entries that are left out. */
export function summaryOf(source: object | null | undefined, all: boolean): { lines: SummaryLine[]; hidden: number; limits: readonly string[] } {
  const { change_summary: entries = [], change_summary_limits: limits = [] } = (source ?? {}) as {
    change_summary?: readonly { action: string; text: string }[]
    change_summary_limits?: readonly string[]
  }
  const lines = entries
    .map(({ action, text }) => ({ action, text, loss: action === 'removed' || action === 'ignored' }))
    .filter((line, i) => all || line.loss || i < SHOWN)
  return { lines, hidden: entries.length - lines.length, limits }
}
