/*
 * holdings - the answer of GET /v1/holdings in words. The server's texts have times in UTC, so a VM's is made here. Pure.
 */
import { dayClock } from './format'

export interface Holding {
  readonly kind: string
  readonly id: string | null
  readonly name: string | null
  readonly owner: string | null
  readonly machine: string | null
  readonly starts_at: string | null
  readonly ends_at: string | null
  readonly text: string
  readonly devices?: Readonly<Record<string, readonly number[]>>
  readonly held?: boolean
  readonly has_program?: boolean
  readonly maintenance?: boolean
  readonly closed_by_restore?: boolean
  readonly kept_by?: string
  /** Only GET /v1/holdings tells it. */
  readonly ends_with_user?: boolean
}

export interface Holdings {
  readonly holdings: readonly Holding[]
  /** The kinds of which some may be missing. */
  readonly incomplete: readonly string[]
}

const VM_NOUNS: Readonly<Record<string, string>> = { reservation: 'reservation', vm: 'allocation', booking: 'booking', missed_booking: 'missed booking', guest: 'access as a guest to', offer: 'offer to take over' }

export function isAllocated({ kind, has_program: hasProgram }: Holding): boolean {
  return kind === 'reservation' || (kind === 'vm' && hasProgram !== true)
}

/** "ana's booking class on pi-01, from 3 Jan 14:00 until 3 Jan 18:00" */
export function holdingText(one: Holding): string {
  const noun = VM_NOUNS[one.kind]
  if (noun === undefined || one.has_program === true) {
    return one.text
  }
  const devices = Object.entries(one.devices ?? {}).map(([kind, numbers]) => `${kind} no. ${numbers.join(', ')}`).join('; ')
  const from = one.starts_at !== null && !isAllocated(one) ? `from ${dayClock(Date.parse(one.starts_at))} ` : ''
  const until = one.ends_at === null ? '' : `until ${dayClock(Date.parse(one.ends_at))}`
  const end = one.held === true ? `while its command runs${until && `, at most ${until}`}` : until || 'without an end'
  return `${one.owner}'s ${one.maintenance === true && one.kind !== 'guest' ? 'maintenance' : noun} ${one.name ?? one.id} on ${one.machine}${devices && ` (${devices})`}, ${from}${end}`
}

const KEEPERS: Readonly<Record<string, string>> = {
  row: 'Its row in the machines file is unavailable, deleted, or too small for its VMs. Correct the file, and it opens by itself.',
  other_slice: 'Another peer may have this machine too. It opens once the peers have settled that.',
  removed_peer: 'Its peer was removed. It opens by itself once its VMs have ended.',
}

/** Why an uncordon would be refused. Empty: it would work. */
export function keeperText({ holdings }: Holdings): string {
  const keeper = holdings.find((one) => one.kept_by !== undefined)?.kept_by
  return keeper === undefined ? '' : (KEEPERS[keeper] ?? 'The cluster keeps it cordoned.')
}
