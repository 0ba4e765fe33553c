/*
 * releases - one list from an app's rollout, its history, and the releases that hosts still store. Pure.
 */
import type { AppEvent, Detail, LogLine, Release } from './types'

export interface ReleaseRow {
  readonly key: string
  /** Null: the deploy failed before it made a release. */
  readonly number: number | null
  readonly state: 'deploying' | 'current' | 'replaced' | 'failed' | 'cancelled'
  /** Such as a commit. */
  readonly source: string | null
  readonly by: string | null
  readonly time: string | null
  /** The end of its rollout, if the history has it. */
  readonly event: AppEvent | null
  /** A host stores it, so it can be compared and rolled back to. */
  readonly stored: boolean
}

const endsRollout = ({ type }: AppEvent): boolean => type === 'app_deployed' || type === 'app_failed'

/** A destroyed app of the same name had its own release numbers. */
function sinceCreation(history: readonly AppEvent[]): readonly AppEvent[] {
  const destroyed = history.findIndex((event) => event.type === 'app_destroyed')
  return destroyed < 0 ? history : history.slice(0, destroyed)
}

/** Newest first. A number can occur twice, because the deploy after a failed first one is release 1 again. */
export function releaseRows({ release, rollout, history, source }: Pick<Detail, 'release' | 'rollout' | 'history' | 'source'>, stored: readonly Release[]): ReleaseRow[] {
  const good = (number: number | null): Pick<ReleaseRow, 'number' | 'state' | 'stored'> => ({ number, state: number === release ? 'current' : 'replaced', stored: stored.some((one) => one.release === number) })
  const sourceOf = (number: number | null): string | null => stored.find((one) => one.release === number)?.from ?? (number === release ? source : null)
  const rows = sinceCreation(history).filter(endsRollout).map((event): ReleaseRow => {
    const common = { key: `${event.type} ${event.release} ${event.time}`, by: event.by, time: event.time, event }
    return event.type === 'app_deployed'
      ? { ...common, ...good(event.release), source: event.source ?? sourceOf(event.release) }
      : { ...common, number: event.release, state: event.failure === 'cancelled' ? 'cancelled' : 'failed', source: event.source, stored: false }
  })
  for (const number of new Set([release, ...stored.map((one) => one.release)])) {
    const listed = rows.some((row) => row.number === number && (number !== release || row.state === 'current'))
    if (!listed && number <= release && number !== rollout?.release) {
      const older = rows.findIndex((row) => row.number !== null && row.number <= number)
      const time = stored.find((one) => one.release === number)?.deployed_at ?? null
      rows.splice(older < 0 ? rows.length : older, 0, { key: String(number), ...good(number), source: sourceOf(number), by: null, time, event: null })
    }
  }
  const distinct = [...new Map(rows.map((row) => [row.key, row])).values()]
  return rollout === null ? distinct : [{ key: 'rollout', number: rollout.release, state: 'deploying', source: rollout.source, by: rollout.by, time: null, event: null, stored: false }, ...distinct]
}

export function otherEvents(history: readonly AppEvent[]): AppEvent[] {
  return history.filter((event) => !endsRollout(event) && event.type !== 'app_accepted')
}

/** Null: the newest deploy has not failed. */
export function lastFailure(history: readonly AppEvent[]): AppEvent | null {
  const last = sinceCreation(history).find(endsRollout)
  return last?.type === 'app_failed' ? last : null
}

/** Whether a later release may have changed a volume, as the major upgrade of a database does. */
export function volumesChangedAfter(rows: readonly ReleaseRow[], row: ReleaseRow): boolean {
  return rows
    .slice(0, rows.indexOf(row))
    .filter((later) => later.state === 'current' || later.state === 'replaced')
    .some((later) => later.event?.change_summary.some((entry) => entry.kind === 'volume') ?? true)
}

/**
 * A crashing program prints its error at each start. The keeper's own lines divide the output into blocks, and a block is
 * left out if a larger or an earlier one has all of its lines. Numbers do not count, because times and process ids differ.
 */
export function withoutRepeats<Line extends Pick<LogLine, 'from' | 'text'>>(lines: readonly Line[]): Line[] {
  const blocks: Line[][] = []
  lines.forEach((line, i) => {
    if (i === 0 || line.from === 'fly' || lines[i - 1]?.from === 'fly') {
      blocks.push([])
    }
    blocks.at(-1)?.push(line)
  })
  const shapes = blocks.map((block) => block.map((line) => line.text.replace(/0x[\da-f]+|\d+/g, '0')))
  const repeats = shapes.map((own, i) => shapes.some((other, k) => (other.length > own.length || (other.length === own.length && k < i)) && own.every((text) => other.includes(text))))
  return blocks.filter((_, i) => !repeats[i]).flat()
}
