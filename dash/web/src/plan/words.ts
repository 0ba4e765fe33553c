/*
 * words - lanes, waiters and notices in the page's words, with times in this browser's zone. Pure.
 */
import type { Vm } from '../core/types'
import type { Notice } from '../lib/detached'
import { clock, endOf } from '../lib/holding'
import type { Waiter } from '../lib/line'
import type { Lane } from '../lib/timeline'

const WAITERS_NAMED = 3
/** A slice's time drifts against the wall clock. */
const SAME_END_MS = 60_000

/** The first that applies counts. */
const CLOSED = [['unreachable', 'unreachable'], ['team', 'only for its team'], ['cordoned', 'cordoned'], ['down', 'down'], ['cleaning', 'cleaning'], ['host', 'only in shares'], ['earlier_waiters', 'others wait for it']] as const

/** When the whole machine is free. */
export function freeText({ whyNot, freeFromMs, holders, machine }: Lane, now: number): string {
  if (whyNot.length === 0) {
    return 'now'
  }
  const unknown = holders.some((vm) => endOf(vm) === Infinity) ? 'when released' : machine.care === null ? 'unknown' : 'after cleaning'
  return CLOSED.find(([why]) => whyNot.includes(why))?.[1] ?? (freeFromMs > 0 ? `from ${clock(freeFromMs, now)}` : unknown)
}

const NO_START: Readonly<Record<string, string>> = {
  no_end: 'no known end makes room',
  behind: 'an earlier waiter has none',
  closed: 'it needs a machine that is cordoned, down or unreachable',
  quota: 'no known end leaves enough of the quota',
  refused: 'its tries fail although there is room',
  too_far_back: 'the line plans only its front',
}

/** Empty: the line has not planned it yet. */
export function startText({ startMs, noStart }: Pick<Waiter, 'startMs' | 'noStart'>, now: number): string {
  const why = NO_START[noStart]
  return startMs > 0 ? `Expected start: ${clock(Math.ceil(startMs / 60_000) * 60_000, now)}.` : why === undefined ? '' : `No expected start: ${why}.`
}

/** "pi-1, pi-2 and pi-3" */
export function namesText(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format([...names].sort(new Intl.Collator('en', { numeric: true }).compare))
}

/** Empty: nobody waits for the machine. */
export function awaitedText(machine: string, all: readonly Waiter[], now: number): string {
  const waiters = all.filter((one) => one.machines.includes(machine))
  const users = [...new Set(waiters.map((one) => one.subject))]
  const [first] = waiters
  if (first === undefined) {
    return ''
  }
  const who = users.length > WAITERS_NAMED ? `${first.subject} and ${users.length - 1} others` : namesText(users)
  return `${who} ${users.length > 1 ? 'wait' : 'waits'} for ${machine}. ${first.startMs > 0 ? startText(first, now) : ''}`.trim()
}

export interface Told {
  readonly headline: string
  readonly detail: string
}

/** `vm` is the notice's reservation or booking, if the user still has it. Null: the notice is outdated. */
export function noticeText({ kind, name, machine, startsMs, endsMs, by, reason, isTaken }: Notice, vm: Vm | undefined, now: number): Told | null {
  const why = reason && `The reason is “${reason}”.`
  const booking = `booking of ${machine} for ${clock(startsMs, 0)}`
  const ended = isTaken ? `${by} has taken over ${machine}` : startsMs > 0 ? `${by} cancelled your ${booking}` : `${by} ended your reservation of ${machine}`
  const lasting: Partial<Record<string, Told>> = {
    ended: { headline: ended, detail: why },
    cordoned: { headline: `Your ${booking} is at risk`, detail: `${by} has cordoned the machine. ${why}` },
    down: { headline: `Your ${booking} is at risk`, detail: `The machine has failed a check, and ${name} cannot start while it is down. ${why}` },
    missed: { headline: `Your ${booking} was missed`, detail: `${name} could not start before its end.` },
  }
  const end = `The new end of ${name} is ${clock(endsMs, 0)}.`
  const passing: Partial<Record<string, Told>> = {
    turn: { headline: `Your turn on ${machine}`, detail: `The reservation ${name} is yours now.` },
    booking: { headline: `Your booking of ${machine} has begun`, detail: `The reservation ${name} is yours now.` },
    ending: { headline: `Your time on ${machine} ends at ${clock(endsMs, now)}`, detail: vm?.terms?.fixedEnd ? `Save your work: ${name} cannot be extended.` : `Save your work, or extend ${name}.` },
    shortened: vm?.terms?.formerEndMs
      ? { headline: `Your reservation of ${machine} seems idle`, detail: `${end} If you still need it, extend it.` }
      : { headline: `${by} shortened your reservation of ${machine}`, detail: `${end} ${why}` },
    moved: { headline: `${by} moved your booking of ${machine}`, detail: `${name} is now from ${clock(startsMs, 0)} to ${clock(endsMs, startsMs)}.` },
  }
  const isUndone = kind === 'shortened' && vm?.terms?.reserved === true && !vm.terms.held && Math.abs(vm.terms.endsMs - endsMs) > SAME_END_MS
  return lasting[kind] ?? (vm === undefined || isUndone ? null : (passing[kind] ?? null))
}
