/*
 * news - the latest changes in sentences: who did what to which VM, and which machines and nodes came
 * and went. Many machines that came at once are one line. Pure.
 */
import type { Change, Member } from '../core/types'
import { deedOf, timesOf } from './event-kinds'
import { count } from './format'
import { isInternal, isRoutine } from './routine'
import type { Tone } from './status'
import type { Happening } from './story'

export interface News {
  readonly key: string
  readonly tone: Tone
  /** A name, and what became of it. */
  readonly name: string
  readonly did: string
  readonly href: string
  /** "": nobody knows, or it did so by itself. */
  readonly who: string
  readonly timeMs: number
}

/** These kinds are no news once their machine has a later event. */
const PASSING = ['cleaning_due', 'cleaning']
/** The dash tells so many changes of before the page was opened: there may have been more. */
const TOLD = 64

/** The name of a VM in which a deploy builds or reads files (client/deploy/builder/side.c). */
const TEMPORARY = /^flylight-temporary-[0-9a-f]{8}$/

function ofVm(change: Change, who: string, replica: boolean): News {
  const { tone, did } = deedOf(change)
  return {
    key: `${change.slice}:${change.seq}`,
    tone,
    name: replica ? `A replica of ${change.name}` : change.name || change.vm,
    did: change.type === 'vm_destroyed' ? did : `${did} on ${change.machine} ${timesOf(change)}`.trim(),
    href: `/vm/${change.vm}`,
    who: change.by !== '' || (change.state !== 'started' && change.state !== 'creating') ? change.by : who,
    timeMs: change.timeMs,
  }
}

/**
 * Newest first, at most `most`. `heard` is newest first too. Of a VM only the latest is told:
 * that it starts is no news once it has started. The events of an app replace those of its replicas, except failures.
 */
export function news(
  heard: readonly Change[],
  members: readonly Member[],
  whoLaunched: (vm: string) => string,
  most: number,
  isApp: (name: string) => boolean = () => false,
  ofApps: readonly Happening[] = [],
): News[] {
  const found: News[] = members
    .filter((member) => member.state === 'dead' && member.sinceMs > 0)
    .map((member) => ({
      key: member.name,
      tone: 'bad',
      name: member.name,
      did: 'is dead',
      href: `/members?q=${member.name}`,
      who: '',
      timeMs: member.sinceMs,
    }))
  found.push(...ofApps.map(({ key, tone, app, did, href, by, timeMs }) => ({ key, tone, name: `${app}:`, did, href, who: by, timeMs })))
  const changes = heard.filter((one, i) => !isInternal(one) && !(PASSING.includes(one.kind) && heard.slice(0, i).some(({ machine }) => machine === one.machine)))
  const told = new Set<string>()
  for (let i = 0; i < changes.length; i++) {
    const change = changes[i] as Change
    if (change.vm !== '') {
      if (!told.has(change.vm)) {
        told.add(change.vm)
        if (!isRoutine(change, isApp) && !TEMPORARY.test(change.name)) {
          found.push(ofVm(change, whoLaunched(change.vm), isApp(change.name)))
        }
      }
      continue
    }
    let end = i + 1
    while (changes[end]?.kind === change.kind && changes[end]?.by === change.by) {
      end++
    }
    const many = new Set(changes.slice(i, end).map(({ machine }) => machine)).size
    const number = end === changes.length && heard.length >= TOLD ? 'Many' : count(many)
    found.push({
      key: `${change.slice}:${change.seq}`,
      ...deedOf(change, many > 1),
      name: many === 1 ? change.machine : `${number} machines`,
      href: many === 1 ? `/machine/${change.machine}` : '/machines',
      who: change.by,
      timeMs: change.timeMs,
    })
    i = end - 1
  }
  return found.sort((a, b) => b.timeMs - a.timeMs).slice(0, most)
}
