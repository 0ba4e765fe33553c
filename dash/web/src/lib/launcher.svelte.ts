/*
 * launcher - one launch at a time: the button's states, its timer, its cooldowns, and the rule that
 * one click makes at most one VM. Every try of a click carries the same key; an answer that was
 * lost is asked for again with it.
 */
import { ApiError, isLost, launchVm, limits, mintKey, oneVm, type Launched, type Limits, type Spec } from './api'
import { kept, keep } from './kept'
import { launchRefusalText } from './refusal'
import { route } from './route.svelte'
import { vms } from './vms.svelte'

export type LaunchState = 'idle' | 'loading' | 'launched' | 'failed'

const TRIES = 4
const TRY_AGAIN_MS = 700
/** Of a useless machine, until it answers; then its page is shown instead. */
const READY_MS = 60_000
const LOOK_MS = 250

/** A cooldown that is kept for longer is of a clock that was set. */
const COOL_MAX_MS = 60_000

/** What a useless machine reserves. It shares the CPU, so it starts on a host without a free core. */
export const USELESS = { cores: 0, memory: 100e6 }

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => window.setTimeout(resolve, ms))
}

class Launcher {
  state = $state<LaunchState>('idle')
  region = $state('')
  /** It is, or was, a useless machine. */
  useless = $state(false)
  /** What is going on, in words. */
  message = $state('')
  hint = $state('')
  /** The id of the last VM that was launched. */
  vm = $state('')
  /** Of the click being timed; 0: none. */
  startedAt = $state(0)
  /** The last one's, once it ended. */
  tookMs = $state(0)
  /** Seconds until a launch may start. */
  left = $state(0)
  #coolUntil = performance.now() + sizeOf(String(Number(kept('cool')) - Date.now()), 0, COOL_MAX_MS, 0)
  /** Of the last launch that succeeded. */
  key = $state('')
  limits = $state.raw<Limits | null>(null)
  cores = $state(sizeOf(kept('cores'), 1, 1024, 1))
  memoryGb = $state(sizeOf(kept('memory'), 1, 64000, 1))

  constructor() {
    this.#cool()
  }

  #cool(): void {
    this.left = Math.max(0, Math.ceil((this.#coolUntil - performance.now()) / 1000))
    if (this.left > 0) {
      window.setTimeout(() => this.#cool(), 200)
    }
  }

  setSize(cores: number, memoryGb: number): void {
    this.cores = sizeOf(String(cores), 1, 1024, this.cores)
    this.memoryGb = sizeOf(String(memoryGb), 1, 64000, this.memoryGb)
    keep('cores', String(this.cores))
    keep('memory', String(this.memoryGb))
  }

  get memory(): number {
    return this.memoryGb * 1e9
  }

  async readLimits(): Promise<void> {
    try {
      this.limits = await limits()
    } catch {
      // shown as unknown; the server holds to them anyway
    }
  }

  async launch(region: string, useless = false, terms: Partial<Spec> = {}): Promise<void> {
    if (this.state === 'loading' || (useless && this.left > 0)) {
      return
    }
    const key = mintKey()
    const from = route.view
    this.state = 'loading'
    this.region = region
    this.useless = useless
    this.startedAt = performance.now()
    this.tookMs = 0
    this.hint = ''
    const size = useless ? { memory: USELESS.memory } : { cores: this.cores, memory: this.memory }
    this.message = useless
      ? `Launching a useless machine in ${region}…`
      : `Launching a VM in ${region} with ${this.cores} ${this.cores === 1 ? 'core' : 'cores'} and ${this.memoryGb} GB…`
    try {
      const launched = await this.#persist({ region, ...size, ...(useless ? { useless } : {}), ...terms }, key)
      vms.started(launched.vm)
      const url = useless ? await this.#answers(launched) : ''
      this.#ended('launched', launched)
      // who has gone on to another view stays there
      if (route.view === from && url === '') {
        route.go(`/vm/${launched.vm.id}`)
      } else if (route.view === from) {
        window.location.assign(url)
      }
    } catch (thrown) {
      const error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', false, 0)
      this.message = launchRefusalText(error, Date.now())
      if (isLost(error)) {
        this.hint = `The launch may have succeeded. Run flyrpc cancel ${key} to find the VM or cancel the launch.`
      }
      this.#ended('failed', null, error.retryAfterS * 1000)
    }
    void this.readLimits()
  }

  /** The machine's own page, once it answers; "": it does not. */
  async #answers({ vm }: Launched): Promise<string> {
    const until = performance.now() + READY_MS
    this.message = `${vm.id} is starting on ${vm.machine}…`
    while (performance.now() < until) {
      try {
        const { state, program } = await oneVm(vm.id)
        if (state === 'started' && program?.healthy === true) {
          return program.url
        }
        if (state !== 'creating' && state !== 'started') {
          return ''
        }
      } catch (thrown) {
        if (!(thrown instanceof ApiError && thrown.retryable)) {
          return ''
        }
      }
      await sleep(LOOK_MS)
    }
    return ''
  }

  async #persist(spec: Spec, key: string): Promise<Launched> {
    for (let n = 1; ; n++) {
      try {
        return await launchVm(spec, key)
      } catch (thrown) {
        if (!isLost(thrown) || n >= TRIES) {
          throw thrown
        }
        this.message = 'No response. Retrying the same launch…'
        await sleep(TRY_AGAIN_MS * n)
      }
    }
  }

  #ended(state: 'launched' | 'failed', launched: Launched | null, leastMs = 0): void {
    const now = performance.now()
    this.state = state
    this.tookMs = now - this.startedAt
    this.startedAt = 0
    if (launched !== null) {
      this.key = launched.key
      this.vm = launched.vm.id
      this.message = `${launched.vm.id} is ${launched.vm.state || 'started'} on ${launched.vm.machine}.`
    }
    if (!this.useless) {
      return
    }
    const rest = state === 'launched' ? this.limits?.cooldownSuccessMs : this.limits?.cooldownFailureMs
    const restMs = Math.max(leastMs, rest ?? (state === 'launched' ? 20000 : 5000))
    this.#coolUntil = now + restMs
    this.#cool()
    // who comes back from a useless machine finds another page
    keep('cool', String(Date.now() + restMs))
  }
}

function sizeOf(text: string | null, least: number, most: number, otherwise: number): number {
  const value = Number(text ?? '')
  return Number.isInteger(value) && value >= least && value <= most ? value : otherwise
}

export const launcher = new Launcher()
