/*
 * holding - who has a machine and until when, or why it is closed. Pure.
 */
import type { Care, Terms, Vm } from '../core/types'
import { dayClock, localMs, localText, plural, weekday } from './format'

const DAY_MS = 86_400_000

/** When the VM ends at the latest. Infinity: it has no end. Null: the page does not know yet. */
export function endOf(vm: Vm): number | null {
  if (vm.terms === undefined) {
    return null
  }
  // The holder renews the lease until somebody revokes the VM.
  const { held, revokedBy, limitMs, endsMs } = vm.terms
  return (held && revokedBy === '' ? limitMs : endsMs) || Infinity
}

/** "16:05" on the same day, and else "Tue 29 Dec 16:05". A time that a change of daylight time repeats has its offset. */
export function clock(ms: number, now: number): string {
  const date = new Date(ms)
  const changes = new Date(ms - DAY_MS).getTimezoneOffset() !== new Date(ms + DAY_MS).getTimezoneOffset()
  const offset = changes && localMs(localText(ms)) === null ? ` ${date.toTimeString().slice(12, 17)}` : ''
  return (date.toDateString() === new Date(now).toDateString() ? dayClock(ms).slice(-5) : `${weekday(ms)} ${dayClock(ms)}`) + offset
}

/** "1 h 59 min", "3 d 4 h" or "40 s". */
export function left(ms: number): string {
  const s = Math.max(0, Math.floor(ms / 1000))
  const two = (large: number, unit: string, small: number, smallUnit: string): string => `${large} ${unit}${small > 0 ? ` ${small} ${smallUnit}` : ''}`
  if (s >= 86_400) {
    return two(Math.floor(s / 86_400), 'd', Math.floor(s / 3600) % 24, 'h')
  }
  if (s >= 3600) {
    return two(Math.floor(s / 3600), 'h', Math.floor(s / 60) % 60, 'min')
  }
  return s >= 60 ? `${Math.floor(s / 60)} min` : `${s} s`
}

/** "until 16:05", "without an end" or "while a command runs". Empty: it is not known yet. */
export function untilText(vm: Vm, now: number): string {
  const end = endOf(vm)
  if (end === null) {
    return ''
  }
  const until = end === Infinity ? '' : `until ${clock(end, now)}`
  if (vm.terms?.held !== true) {
    return until || 'without an end'
  }
  return vm.terms.revokedBy !== '' ? `revoked, at most ${until}` : `while a command runs${until && `, at most ${until}`}`
}

/** "whole machine", "gpu=0,1" or "". */
export function shareText(terms: Terms | undefined): string {
  return terms?.whole === true ? 'whole machine' : (terms?.devices ?? '')
}

export function isAllocation(vm: Vm): boolean {
  return vm.program === null && vm.state === 'started'
}

export function byEnd(a: Vm, b: Vm): number {
  const [x, y] = [endOf(a) ?? Infinity, endOf(b) ?? Infinity]
  return x === y ? (a.id < b.id ? -1 : 1) : x - y
}

/** "Cordoned by ada: bad disk" */
export function cordonText(cordon: { readonly cordonedBy: string; readonly cordonReason: string }): string {
  return `Cordoned${cordon.cordonedBy && ` by ${cordon.cordonedBy}`}${cordon.cordonReason && `: ${cordon.cordonReason}`}`
}

const PHASES: Readonly<Record<string, string>> = {
  waiting: ': no cleaner has begun yet',
  paused: ': the next attempt follows',
  stopping: ': it opens when its cleaner has stopped',
}

/** "Down since 14:02: its check fails with “no route to host”" */
export function careText({ state, sinceMs, phase, failures, output, lastOwner }: Care, now: number): string {
  const since = `since ${clock(sinceMs, now)}`
  const said = output && ` with “${output}”`
  if (state === 'down') {
    return `Down ${since}: its check fails${said}`
  }
  const failed = failures > 0 ? `. ${plural(failures, 'attempt')} failed${said}` : ''
  return `Cleaning ${state === 'cleaning' ? '' : 'a share '}${since}${lastOwner && `, after ${lastOwner}'s reservation`}${PHASES[phase] ?? ''}${failed}`
}
