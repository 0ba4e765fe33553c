/*
 * progress - the lines of a long operation, which are written for a terminal, as a page shows them. Pure.
 */
const PREFIX = /^flyrpc(?: [a-z-]+){0,2}: /
/** Advice to run a command whose job a page or a button does. */
const COMMAND = /(?:[:;.] +(?:see |run |the whole log: )?|^the whole log: )[`']?flyrpc (?:ps|logs|apps show|rollback|scale|restart|protect|backup check)\b[^\n]*$/
const WARNING = /^warning: |takes effect only|is ignored|has no effect/
const STEP = /^(?:[\w-]+: )?[a-z]+ing\b|is unchanged$|\d+ of \d+ jobs$/

export function plain(line: string): string {
  return line.replace(PREFIX, '').replace(COMMAND, '')
}

export interface Progress {
  readonly steps: readonly string[]
  readonly warnings: readonly string[]
  /** Everything else: remarks, and the output of a build. */
  readonly notes: readonly string[]
}

export function progressOf(said: readonly string[]): Progress {
  const sentence = (line: string): string => (/^[a-z]+ing\b/.test(line) ? line.charAt(0).toUpperCase() + line.slice(1) : line)
  const lines = said.map(plain).filter((line) => line.trim() !== '')
  const others = lines.filter((line) => !WARNING.test(line))
  return {
    steps: others.filter((line) => STEP.test(line) && !line.startsWith('keeping ')).map((line) => sentence(line.replace(/ \(\d+ s\)$/, ''))).filter((line, i, all) => line !== all[i - 1]),
    warnings: [...new Set(lines.filter((line) => WARNING.test(line)).map((line) => line.replace(/^warning: /, '')))],
    notes: others.filter((line) => !STEP.test(line)),
  }
}
