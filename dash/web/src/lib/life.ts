/*
 * life - what a VM went through, as a list of sentences: what people asked for, from its slice's
 * changes, and what its program did, from the words of its keeper in the log; for those who may not
 * read that, from the changes too. Pure.
 */
import type { Change, Vm } from '../core/types'
import { deedOf } from './event-kinds'

/** A line of the log that begins with "fly". */
export interface Said {
  readonly timeMs: number
  readonly text: string
}

export interface Step {
  readonly timeMs: number
  readonly tone: 'ok' | 'warn' | 'bad' | 'busy' | 'idle'
  readonly words: string
}

/** Of "2026-11-21T09:30:00.123Z fly started"; null: it is no such line. */
export function saidOf(line: string): Said | null {
  const [, time, text] = /^(\S+) fly (.*)$/.exec(line) ?? []
  const timeMs = Date.parse(time ?? '')
  return text === undefined || Number.isNaN(timeMs) ? null : { timeMs, text }
}

const AGAIN = '; starts again in '

function stepOf({ timeMs, text }: Said, before: string): Step | null {
  const [, state, told = ''] = /^(creating|started|stopping|stopped|failed)(?:: (.*))?$/.exec(text) ?? []
  const why = told.replace(/^exited with /, 'exited with code ')
  const step = (tone: Step['tone'], words: string): Step => ({ timeMs, tone, words })
  switch (state) {
    case 'creating':
      if (told.includes(AGAIN)) {
        return step('bad', why)
      }
      // the start that was announced: nothing new
      return told !== '' && before.startsWith(`creating: ${told}${AGAIN}`)
        ? null
        : step('busy', why === '' ? 'starting' : `starting: ${why}`)
    case 'started':
      return why === '' ? step('ok', 'running') : step('warn', `running: ${why}`)
    case 'stopping':
      return step('busy', 'stopping')
    case 'stopped':
      return step('idle', why === '' ? 'stopped' : `stopped: ${why}`)
    case 'failed':
      return step('bad', why === '' ? 'failed' : `failed: ${why}`)
    default:
      return step('idle', text)
  }
}

const ASKED: Readonly<Record<string, string>> = { creating: 'restarted the VM', stopping: 'stopped the VM' }
/** By the kinds of an allocation's changes. */
const TENURE: Readonly<Record<string, string>> = { extended: 'extended', renewed: 'extended', shortened: 'shortened', idle: 'shortened', revoked: 'revoked' }

/** What somebody asked for after the launch; null: it happened by itself. */
function askedOf({ timeMs, state, by, kind }: Change): Step | null {
  const did = Object.hasOwn(TENURE, kind) ? `${TENURE[kind]} the VM` : ASKED[state]
  return by === '' || did === undefined ? null : { timeMs, tone: 'idle', words: `${by} ${did}` }
}

/** The kinds of a reservation's changes that need no further words. */
const SHARED = ['booking_began', 'guest_allowed', 'guest_removed', 'offered', 'offer_withdrawn', 'taken_over', 'missed']
/** The ends that are no destruction. */
const ENDS: Readonly<Record<string, string>> = { cancelled: 'cancelled', left_time: 'moved to another time', handed_over: 'taken over' }

function sharedOf(change: Change): Step {
  return { timeMs: change.timeMs, tone: 'idle', words: `${deedOf(change).did}${change.otherUser === undefined ? '' : `: ${change.otherUser}`}` }
}

/** Newest first. `said` in any order, and any line of it more than once. */
export function lifeOf(vm: Vm, said: readonly Said[], changes: readonly Change[], goneMs: number): Step[] {
  const own = changes.filter((change) => change.vm === vm.id)
  const made = vm.state === 'booked' || own.some((change) => change.type.endsWith('booked')) ? 'booked' : 'launched'
  const steps: Step[] = [
    { timeMs: vm.createdMs, tone: 'idle', words: vm.subject === '' ? made : `${made} by ${vm.subject}` },
    ...own.filter((change) => SHARED.includes(change.kind)).map(sharedOf),
  ]
  const changed = own.filter((change) => change.type === 'vm_changed')
  const heard = changed.filter((change) => !Object.hasOwn(TENURE, change.kind)).map(({ timeMs, state }) => ({ timeMs, text: state }))
  steps.push(...changed.flatMap((change) => askedOf(change) ?? []))
  const once = new Map((said.length > 0 ? said : heard).map((one) => [`${one.timeMs} ${one.text}`, one]))
  let before = ''
  for (const one of [...once.values()].sort((a, b) => a.timeMs - b.timeMs)) {
    const step = stepOf(one, before)
    if (step !== null) {
      steps.push(step)
    }
    before = one.text
  }
  if (goneMs > 0) {
    const { by = '', kind = '' } = own.find((change) => change.type === 'vm_destroyed' || change.type === 'vm_unbooked') ?? {}
    const reason = own.find((change) => change.endReason !== undefined)?.endReason ?? ''
    steps.push({ timeMs: goneMs, tone: 'idle', words: `${ENDS[kind] ?? 'destroyed'}${by && ` by ${by}`}${reason && `: ${reason}`}` })
  }
  // what was asked for comes before what it led to in the same moment
  return steps.sort((a, b) => a.timeMs - b.timeMs).reverse()
}
