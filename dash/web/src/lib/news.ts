/*
 * news - the latest changes in sentences: who did what to which VM, and which machines and nodes came
 * and went. Many machines that came at once are one line. Pure.
 */
import type { Change, Member } from '../core/types'
import { count } from './format'
import { isInternal, isRoutine } from './routine'
import { changeLook, type Tone } from './status'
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

const MACHINES: Readonly<Record<string, readonly [one: string, many: string]>> = {
  machine_added: ['joined', 'machines joined'],
  machine_removed: ['was removed', 'machines were removed'],
  machine_resized: ['was resized', 'machines were resized'],
  machine_changed: ['has new labels or a new address', 'machines have new labels or addresses'],
  machine_cordoned: ['was cordoned', 'machines were cordoned'],
  machine_uncordoned: ['was uncordoned', 'machines were uncordoned'],
}
/** The dash tells so many changes of before the page was opened: there may have been more. */
const TOLD = 64

/** The name of a VM in which a deploy builds or reads files (client/deploy/builder/side.c). */
const TEMPORARY = /^flylight-temporary-[0-9a-f]{8}$/

const VMS: Readonly<Record<string, string>> = {
  creating: 'is starting',
  started: 'started',
  stopping: 'is stopping',
  stopped: 'stopped',
  failed: 'failed',
}

function ofVm(change: Change, who: string, replica: boolean): News {
  const destroyed = change.type === 'vm_destroyed'
  const did = destroyed ? 'was destroyed' : change.type.endsWith('booked') ? `was ${change.type.slice('vm_'.length)}` : change.deed !== undefined ? `was ${change.deed}` : (VMS[change.state] ?? change.state)
  return {
    key: `${change.slice}:${change.seq}`,
    tone: changeLook(change.type, change.state).tone,
    name: replica ? `A replica of ${change.name}` : change.name || change.vm,
    did: destroyed ? did : `${did} on ${change.machine}`,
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
  const changes = heard.filter((one) => !isInternal(one))
  const told = new Set<string>()
  for (let i = 0; i < changes.length; i++) {
    const change = changes[i] as Change
    const machines = MACHINES[change.type]
    if (machines === undefined) {
      if (change.vm !== '' && !told.has(change.vm)) {
        told.add(change.vm)
        if (!isRoutine(change, isApp) && !TEMPORARY.test(change.name)) {
          found.push(ofVm(change, whoLaunched(change.vm), isApp(change.name)))
        }
      }
      continue
    }
    let end = i + 1
    while (changes[end]?.type === change.type && changes[end]?.by === change.by) {
      end++
    }
    const many = end - i
    const number = end === changes.length && heard.length >= TOLD ? 'Many' : count(many)
    found.push({
      key: `${change.slice}:${change.seq}`,
      tone: changeLook(change.type).tone,
      name: many === 1 ? change.machine : number,
      did: many === 1 ? machines[0] : machines[1],
      href: many === 1 ? `/machine/${change.machine}` : '/machines',
      who: change.by,
      timeMs: change.timeMs,
    })
    i = end - 1
  }
  return found.sort((a, b) => b.timeMs - a.timeMs).slice(0, most)
}
