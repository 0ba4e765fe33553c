/*
 * reserving - this page's requests for a reservation. The edge applies the line to each of them. One that
 * waits keeps its place in every view, until the page is closed or its user signs out.
 */
import type { Vm } from '../core/types'
import { ApiError, isLost, launchVm, mintKey, type Spec } from './api'
import { demandText, leave, stand, type Standing } from './line'
import { canWait, launchRefusalText, unknownKeysText } from './refusal'
import { onSignOut } from './signout'
import { vms } from './vms.svelte'

const TRIES = 4
const PAUSE_MS = 1000
/** How long a waiter gives the line to return before each launch without a turn. */
const BLIND_MS = 10_000

export class Request {
  /** 0: the line has not answered. */
  position = $state(0)
  /** It waits for other reservations of its user to end. */
  atQuota = $state(false)
  /** Why it has ended without a VM. Empty: it still waits. */
  error = $state('')
  cancelled = false
  ticket = ''

  constructor(readonly spec: Spec) {}
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => window.setTimeout(resolve, ms))
}

/** A quota also has the status 429, but it is an answer. */
function isOutage(thrown: unknown): boolean {
  return isLost(thrown) || (thrown instanceof ApiError && thrown.code !== 'QUOTA' && (thrown.status === 429 || thrown.status >= 500))
}

/** Repeats a launch whose answer was lost with the same key, so that it makes at most one VM. A waiter does not give up. */
async function launch(spec: Spec, waiter?: Request): Promise<Vm> {
  const key = mintKey()
  const placed = waiter?.ticket ? { ...spec, ticket: waiter.ticket } : { ...spec, newcomer: true }
  for (let n = 1, doubt = false; ; n++) {
    try {
      const { vm, unknownKeys } = await launchVm(placed, key)
      reserving.notes[vm.id] = unknownKeysText(unknownKeys)
      vms.started(vm)
      return vm
    } catch (thrown) {
      doubt ||= isLost(thrown)
      if (!doubt || !isOutage(thrown)) {
        throw thrown
      }
      if (waiter?.cancelled ?? n === TRIES) {
        throw new Error('The cluster did not answer, so the reservation may exist. Check your reservations before you try again.', { cause: thrown })
      }
      await sleep(PAUSE_MS * Math.min(n, TRIES))
    }
  }
}

/** Null: the line cannot be reached, so a launch needs no turn. */
async function ask(spec: Spec, options: Parameters<typeof stand>[1]): Promise<Standing | null> {
  return stand(spec, options).catch((thrown: unknown) => {
    if (isOutage(thrown)) {
      return null
    }
    throw thrown
  })
}

class Reserving {
  requests = $state.raw<readonly Request[]>([])
  /** By VM, what the answer to its launch has remarked. */
  notes = $state<Record<string, string>>({})

  /** Returns the VM, or null if the request now waits. Throws if it is refused. */
  async reserve(spec: Spec, waits: boolean): Promise<Vm | null> {
    if (this.requests.some((one) => one.error === '' && demandText(one.spec) === demandText(spec) && one.spec.name === spec.name)) {
      throw new Error('You already wait for this. To ask for a second one, give it another name.')
    }
    try {
      return await launch(spec)
    } catch (thrown) {
      if (!waits || !canWait(thrown)) {
        throw thrown
      }
    }
    const request = new Request(spec)
    const first = await ask(spec, {})
    this.requests = [...this.requests, request]
    void this.#wait(request, first)
    return null
  }

  dismiss(request: Request): void {
    request.cancelled = true
    this.requests = this.requests.filter((one) => one !== request)
  }

  /** The line's long poll paces this loop, because a browser slows the timers of a hidden tab. */
  async #wait(request: Request, first: Standing | null): Promise<void> {
    let quietSince = performance.now()
    try {
      for (let standing = first; !request.cancelled; ) {
        request.ticket = standing?.ticket ?? request.ticket
        request.position = standing?.position ?? 0
        request.atQuota = standing?.atQuota ?? false
        const tries = standing?.turn ?? performance.now() - quietSince >= BLIND_MS
        if (tries || standing !== null) {
          quietSince = performance.now()
        }
        if (tries) {
          await this.#try(request)
        } else if (standing === null) {
          await sleep(PAUSE_MS)
        }
        standing = request.cancelled ? null : await this.#stay(request, tries)
      }
    } catch (thrown) {
      request.error = launchRefusalText(thrown, Date.now())
    }
    if (request.ticket !== '') {
      await leave(request.ticket)
    }
  }

  async #try(request: Request): Promise<void> {
    try {
      await launch(request.spec, request)
      this.dismiss(request)
    } catch (thrown) {
      if (!canWait(thrown) && !isOutage(thrown)) {
        throw thrown
      }
      await sleep(PAUSE_MS)
    }
  }

  async #stay(request: Request, refused: boolean): Promise<Standing | null> {
    try {
      return await ask(request.spec, request.ticket === '' ? {} : { ticket: request.ticket, refused })
    } catch (thrown) {
      if (request.cancelled || !(thrown instanceof ApiError && thrown.code === 'KEY_EXPIRED')) {
        throw thrown
      }
      request.ticket = '' // the place has ended, as while a laptop sleeps
      return ask(request.spec, {})
    }
  }
}

export const reserving = new Reserving()
onSignOut(() => reserving.requests.forEach((request) => reserving.dismiss(request)))
