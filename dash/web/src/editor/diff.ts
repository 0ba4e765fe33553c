/*
 * diff - the lines in which two texts differ, with some lines around them. Pure.
 */
import { Chunk } from '@codemirror/merge'
import { Text } from '@codemirror/state'

export interface DiffLine {
  readonly kind: 'same' | 'removed' | 'added' | 'gap'
  /** In the old text if the line is removed, and otherwise in the new one. */
  readonly number: number
  readonly text: string
}

const CONTEXT = 2

function linesIn(text: Text, from: number, to: number, kind: DiffLine['kind']): DiffLine[] {
  const lines: DiffLine[] = []
  for (let at = from; at < to && at <= text.length; at = text.lineAt(at).to + 1) {
    const { number, text: words } = text.lineAt(at)
    lines.push({ kind, number, text: words })
  }
  return lines
}

/** `before` is null for a new file. */
export function diffOf(before: string | null, after: string): DiffLine[] {
  const [a, b] = [Text.of((before ?? '').split(/\r\n?|\n/)), Text.of(after.split(/\r\n?|\n/))]
  if (before === null) {
    return linesIn(b, 0, b.length, 'added')
  }
  const all: DiffLine[] = []
  let at = 0
  for (const chunk of Chunk.build(a, b)) {
    all.push(...linesIn(b, at, chunk.fromB, 'same'), ...linesIn(a, chunk.fromA, chunk.toA, 'removed'), ...linesIn(b, chunk.fromB, chunk.toB, 'added'))
    at = chunk.toB
  }
  all.push(...linesIn(b, at, b.length, 'same'))
  const shown = all.map((_, i) => all.slice(Math.max(0, i - CONTEXT), i + CONTEXT + 1).some((line) => line.kind !== 'same'))
  return all.flatMap((line, i) => (shown[i] ? [line] : shown[i - 1] && shown.includes(true, i) ? [{ ...line, kind: 'gap' as const, text: '' }] : []))
}
