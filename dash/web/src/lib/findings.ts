/*
 * findings - the level of each finding of `flyrpc doctor`, and the page that has its remedy. Pure.
 */
import type { Tone } from './status'

export type Level = 'ok' | 'warning' | 'problem'

export interface Finding {
  readonly about: string
  readonly level: Level
  readonly what: string
  readonly mend: string | null
}

/** An edge older than 0.15.0 sends no level. */
export type SentFinding = Omit<Finding, 'level'> & { readonly level?: Level; readonly ok: boolean; readonly warning?: boolean }

export function findingOf({ about, level, what, mend, ok, warning }: SentFinding): Finding {
  return { about, what, mend, level: level ?? (!ok ? 'problem' : warning === true ? 'warning' : 'ok') }
}

export const LEVELS = {
  problem: { tone: 'bad', word: 'problem', rank: 0 },
  warning: { tone: 'warn', word: 'warning', rank: 1 },
  ok: { tone: 'ok', word: 'passed', rank: 2 },
} as const satisfies Record<Level, { tone: Tone; word: string; rank: number }>

export interface Advice {
  readonly what: string
  /** What to do, in words. May be empty. */
  readonly next: string
  /** The page that does it. Null: the dashboard cannot. */
  readonly button: { readonly act: string; readonly href: string } | null
}

/** Each pattern matches the advice for the command line, which the button replaces. `$1` is the pattern's group. */
const BUTTONS: readonly (readonly [pattern: RegExp, act: string, href: string, next: string])[] = [
  [/^flyrpc backup setup.*/, 'Set up backups', '/backups', 'Backups are off.'],
  [/^flyrpc backup now$/, 'Open backups', '/backups', 'Make a backup now.'],
  [/^fix the cause, then run flyrpc backup now$/, 'Open backups', '/backups', 'Fix the cause, and then make a backup.'],
  [/^flyrpc logs (\w+)$/, 'View log', '/vm/$1', ''],
  [/(?:^|: see ')flyrpc apps show ([a-z0-9-]+)'?$/, 'View $1', '/app/$1', ''],
  [/^flyrpc notify show$/, 'View notifications', '/settings', ''],
  [/^(?:fix the cause, then run )?flyrpc domains \w+ ([a-z0-9][a-z0-9-]*).*/, 'View domains', '/app/$1?tab=network', ''],
  [/; to limit them: flyrpc audience lan$/, 'Open settings', '/settings', 'An admin can limit automatic ports to the LAN.'],
  [/; to keep a copy on another: flyrpc protect ([a-z0-9-]+)$/, 'Protect $1', '/app/$1?tab=volumes', ''],
  [/: restore it from the trash, or deploy with --unlink \S+$/, 'Open the trash', '/trash', "Restore it from the trash, or remove the link in the app's settings."],
  [/: a host needs `flynode run --host` as root$/, 'Add a machine…', '/machines?add=1', ''],
]

export function adviceOf({ what, mend }: Finding): Advice {
  for (const [pattern, act, href, next] of BUTTONS) {
    const match = pattern.exec(mend ?? what)
    if (match !== null && (mend === null || match.index === 0)) {
      const fill = (text: string): string => text.replace('$1', match[1] ?? '')
      return { what: mend === null ? what.slice(0, match.index) : what, next, button: { act: fill(act), href: fill(href) } }
    }
  }
  return { what, next: mend === null ? '' : `Next step: ${mend}`, button: null }
}
