/*
 * reserving - the user's requests for a reservation. An edge waits for one that finds no room, so its place does not
 * depend on this page.
 */
import type { Vm } from '../core/types'
import { offersFor } from '../plan/offers'
import { ApiError, isLost, launchVm, mintKey, vmOf, type Spec } from './api'
import { detach, listDetached, withdraw, type Detached, type Notice } from './detached'
import { keep, kept } from './kept'
import { demandText } from './line'
import { canWait, refusalText, unknownKeysText } from './refusal'
import { onSignOut } from './signout'
import { vms } from './vms.svelte'

const TRIES = 4
const PAUSE_MS = 1000
const DISMISSED_MAX = 200

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => window.setTimeout(resolve, ms))
}

/** A quota also has the status 429, but it is an answer. */
function isOutage(thrown: unknown): boolean {
  return isLost(thrown) || (thrown instanceof ApiError && thrown.code !== 'QUOTA' && (thrown.status === 429 || thrown.status >= 500))
}

/** Repeats a request whose answer was lost with the same key, so that it takes effect at most once. */
async function once<T>(send: (key: string) => Promise<T>): Promise<T> {
  const key = mintKey()
  for (let n = 1, doubt = false; ; n++) {
    try {
      return await send(key)
    } catch (thrown) {
      doubt ||= isLost(thrown)
      if (!doubt || !isOutage(thrown)) {
        throw thrown
      }
      if (n === TRIES) {
        throw new Error('The cluster did not answer, so the reservation may exist. Check your reservations before you try again.', { cause: thrown })
      }
      await sleep(PAUSE_MS * n)
    }
  }
}

function readDismissed(): string[] {
  return (kept('dismissed') ?? '').split('\n').filter((id) => id !== '')
}

class Reserving {
  /** Those that wait, and those that have ended within a day. */
  requests = $state.raw<readonly Detached[]>([])
  /** The last look has failed, or has missed an edge. */
  isUnsure = $state(false)
  /** The edges that it has missed. */
  absent = $state.raw<readonly string[]>([])
  /** By VM, what the answer to its launch has remarked. */
  notes = $state<Record<string, string>>({})
  /** Counts what this page has changed, after each of which it reads its lists again. */
  deeds = $state(0)
  /** The id or key of the user's last request, which the list of reservations brings into view. */
  newest = $state('')
  /** The last of those that it has brought there. */
  shown = ''
  notices = $state.raw<readonly Notice[]>([])
  /** Notices and keys that the reader has seen in this browser. */
  dismissed = $state.raw<readonly string[]>(readDismissed())
  /** An answer to an earlier question is outdated. */
  #version = 0

  /**
   * Returns the VM, or null if the request now waits. Throws if it is refused. Unless the user `insists`, that includes a
   * request which would fit now with an earlier end.
   */
  async reserve(spec: Spec, waits: boolean, insists = false): Promise<Vm | null> {
    if (waits && this.requests.some((one) => one.state === 'waiting' && one.wants === demandText(spec) && one.name === (spec.name ?? ''))) {
      throw new Error('You already wait for this. To ask for a second one, give it another name.')
    }
    try {
      const { vm, unknownKeys } = await once((key) => launchVm({ ...spec, newcomer: true }, key))
      this.notes[vm.id] = unknownKeysText(unknownKeys)
      return this.#take(vm)
    } catch (thrown) {
      if (!waits || !canWait(thrown) || (!insists && offersFor(thrown, spec, 0).some(({ request }) => request.starts_at === undefined))) {
        throw thrown
      }
    }
    if (spec.ttl === undefined) {
      throw new Error('It is taken. To wait in line, say when the reservation ends, because you may be away at your turn.')
    }
    const request = await once((key) => detach(spec, key))
    this.#version++
    this.requests = [...this.requests.filter((one) => one.key !== request.key), request]
    return request.vms[0] === undefined ? null : this.#take(vmOf(request.vms[0]))
  }

  #take(vm: Vm): Vm {
    this.deeds++
    if (vm.state !== 'booked') {
      vms.started(vm)
    }
    return vm
  }

  /** Does not fail. The requests of an edge that does not answer stay as last seen. */
  async refresh(): Promise<void> {
    const version = ++this.#version
    const found = await listDetached().catch(() => null)
    if (version === this.#version) {
      const known = found?.waiters ?? []
      this.isUnsure = found === null || found.unreachable.length > 0
      this.absent = found?.unreachable ?? []
      const missing = this.isUnsure ? this.requests.filter(({ key }) => !known.some((one) => one.key === key)) : []
      this.requests = [...known, ...missing.map((one) => ({ ...one, position: 0 }))]
    }
  }

  async leave(request: Detached): Promise<void> {
    if (!(await withdraw(request.key))) {
      throw new Error('The edge that waits for it does not answer. Try again in a moment.')
    }
    await this.refresh()
  }

  /** Returns why the change was refused, or "". */
  async change(act: () => Promise<unknown>): Promise<string> {
    const error = await act().then(() => '', refusalText)
    this.deeds++
    return error
  }

  dismiss(id: string): void {
    this.dismissed = [...new Set([...readDismissed(), ...this.dismissed, id])].slice(-DISMISSED_MAX)
    keep('dismissed', this.dismissed.join('\n'))
  }

  forget(): void {
    this.#version++
    this.requests = []
    this.notices = []
    this.notes = {}
  }
}

export const reserving = new Reserving()
onSignOut(() => reserving.forget())
