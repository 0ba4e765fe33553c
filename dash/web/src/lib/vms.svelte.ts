/*
 * vms - the VMs that run, kept live: one list from GET /v1/vms, then what the stream tells of VMs. A
 * gap in a slice's numbers, or a picture that had to be fetched anew, fetches the list again: what is
 * shown is never silently short.
 */
import type { Change, Vm } from '../core/types'
import { ApiError, listVms, oneVm } from './api'

const LIST_MAX = 8000
/** With what starts meanwhile; the oldest go. */
const KEPT_MAX = 10_000
const AGAIN_MS = 1000
/** After a gap: on a cluster so busy that changes are left out, this often. */
const GAP_MS = 4000
/** Between two orders of the list, when the stream changes it. */
const PUBLISH_MS = 250
const GONE_MAX = 4096
/** VMs that are asked about one by one; more than these are a new list. */
const LEARNING_MAX = 8

/** Newest first; ids break ties. */
function newer(a: Vm, b: Vm): number {
  return b.createdMs - a.createdMs || (a.id < b.id ? 1 : -1)
}

/** A VM whose slice does not answer: nobody knows whether its program still runs. */
function unobserved(vm: Vm): Vm {
  return vm.state !== 'started' ? vm : { ...vm, unobserved: true, program: vm.program && { ...vm.program, healthy: false, reason: 'host' } }
}

class Vms {
  /** By time of creation, newest first. */
  all = $state.raw<readonly Vm[]>([])
  unreachable = $state.raw<readonly string[]>([])
  /** The nodes of those slices. */
  absent = $state.raw<readonly string[]>([])
  /** There are more than LIST_MAX; the list shows the first. */
  more = $state(false)
  loaded = $state(false)
  error = $state.raw<ApiError | null>(null)
  /** Whether a view shows the list; the page begins as if one did. Without one nothing is gathered: the next
   * view asks anyway. */
  watched = true
  /** Whether a view shows the ends of allocations, which the stream does not tell. */
  #showsTerms = false
  /** The user, whose own VMs the list has even if it is cut off. */
  subject = ''

  /** Allocations that have started or changed since their terms were read. */
  #outdated = new Set<string>()
  #outdatedTimer = 0
  #byId = new Map<string, Vm>()
  /** The page's last launch: its VM's page comes when the list has been forgotten. */
  #launched: Vm | null = null
  /** Destroyed while a list was under way: it may still name them. */
  #gone = new Set<string>()
  /** States that the stream told while a list was under way: it may have older ones. */
  #told = new Map<string, Vm['state']>()
  #seen = new Map<string, number>()
  #timer = 0
  #publishTimer = 0
  #publishedAt = -Infinity
  #busy = false
  #again = false
  #learning = 0
  #resyncs = -1

  /** Asks for the list the first time: until it is there, or why not. */
  async begin(): Promise<void> {
    await this.#fetch()
    this.#publishedAt = -Infinity // nothing is drawn yet that could be drawn too often
  }

  watch(wanted: boolean): void {
    if (wanted !== this.watched) {
      this.watched = wanted
      if (wanted) {
        this.refresh()
      } else {
        this.#forgetAll()
      }
    }
  }

  /** Call when the changes changed. */
  take(changes: readonly Change[], resyncs: number): void {
    let touched = false
    let gap = resyncs !== this.#resyncs && this.#resyncs >= 0
    this.#resyncs = resyncs
    // newest first: walk from the oldest that is new here
    for (let i = changes.length - 1; i >= 0; i--) {
      const change = changes[i]
      if (change === undefined) {
        continue
      }
      const before = this.#seen.get(change.slice)
      if (before !== undefined && change.seq <= before) {
        continue
      }
      if (before !== undefined && change.seq !== before + 1) {
        gap = true
      }
      this.#seen.set(change.slice, change.seq)
      touched = (this.watched && this.#apply(change)) || touched
    }
    if (touched) {
      this.#publishSoon()
    }
    if (gap && this.loaded && this.watched) {
      this.refresh(GAP_MS)
    }
  }

  #apply(change: Change): boolean {
    const known = this.#byId.get(change.vm)
    if (this.#busy && change.type === 'vm_changed') {
      this.#told.set(change.vm, change.state)
    }
    if (change.type === 'vm_started' || (change.type === 'vm_changed' && known !== undefined)) {
      this.put({
        id: change.vm,
        name: change.name,
        region: change.region,
        machine: change.machine,
        cores: change.cores,
        reservedCores: known?.reservedCores ?? null,
        memory: change.memory,
        state: change.state,
        slice: change.slice,
        createdMs: known?.createdMs || change.timeMs,
        destroyedMs: 0,
        subject: known?.subject ?? change.by,
        release: known?.release ?? 0,
        program: known?.program ?? null,
        ...(known?.terms === undefined ? {} : { terms: known.terms }),
      })
      if (known === undefined && change.state === 'creating') {
        void this.#learn(change.vm)
      } else if (change.state === 'started' && !known?.program) {
        this.#outdated.add(change.vm)
        this.#learnSoon()
      }
      return true
    }
    if (change.type === 'vm_destroyed') {
      this.#forget(change.vm)
      return this.#byId.delete(change.vm)
    }
    return false
  }

  /** Reads a few allocations one by one, and many as a new list, so that a storm of launches causes few requests. */
  #learnSoon(): void {
    if (this.#outdated.size > LEARNING_MAX + 1) {
      this.#outdated.delete(this.#outdated.values().next().value ?? '')
    }
    if (this.#showsTerms && this.#outdated.size > 0 && this.#outdatedTimer === 0) {
      this.#outdatedTimer = window.setTimeout(() => {
        this.#outdatedTimer = 0
        if (this.#outdated.size > LEARNING_MAX) {
          this.refresh(AGAIN_MS)
        } else {
          [...this.#outdated].filter((id) => this.#byId.has(id)).forEach((id) => void this.#learn(id))
        }
        this.#outdated.clear()
      }, PUBLISH_MS)
    }
  }

  showTerms(wanted: boolean): void {
    this.#showsTerms = wanted
    this.#learnSoon()
  }

  /** A program is started in it: the stream does not tell of whom, or of which app. */
  async #learn(id: string): Promise<void> {
    if (this.#learning === LEARNING_MAX) {
      this.refresh(GAP_MS)
      return
    }
    this.#learning++
    try {
      const vm = await oneVm(id)
      const now = this.#byId.get(id)
      if (now !== undefined) {
        this.put({ ...vm, state: now.state })
        this.#publishSoon()
      }
    } catch {
      this.refresh(GAP_MS)
    } finally {
      this.#learning--
    }
  }

  put(vm: Vm): void {
    this.#byId.set(vm.id, vm)
  }

  /** Of a launch's answer: the page shows it before the stream does. */
  started(vm: Vm): void {
    this.#launched = vm
    if (!this.#gone.has(vm.id)) {
      this.put(vm)
      this.#publish()
    }
  }

  /** Of the answer to a change. */
  changed(vm: Vm): void {
    if (this.#byId.has(vm.id)) {
      this.put(vm)
      this.#publish()
    }
  }

  #forget(id: string): void {
    if (this.#gone.size >= GONE_MAX) {
      this.#gone.clear()
    }
    this.#gone.add(id)
  }

  destroyed(id: string): void {
    this.#forget(id)
    this.#launched = this.#launched?.id === id ? null : this.#launched
    if (this.#byId.delete(id)) {
      this.#publish()
    }
  }

  get(id: string): Vm | undefined {
    return this.#byId.get(id) ?? (this.#launched?.id === id ? this.#launched : undefined)
  }

  /** Of a machine of this slice that no VM is known to be on. */
  emptyText(slice: string): string {
    if (!this.loaded) {
      return this.error === null ? 'loading VMs…' : 'VMs could not be listed'
    }
    if (this.unreachable.includes(slice)) {
      return 'VM list unavailable'
    }
    return this.more ? 'none of the loaded VMs' : 'no VMs'
  }

  #publishSoon(): void {
    const left = this.#publishedAt + PUBLISH_MS - performance.now()
    if (left <= 0) {
      this.#publish() // the frame that brought it shows it
    } else if (this.#publishTimer === 0) {
      this.#publishTimer = window.setTimeout(() => this.#publish(), left)
    }
  }

  #publish(): void {
    window.clearTimeout(this.#publishTimer)
    this.#publishTimer = 0
    this.#publishedAt = performance.now()
    const all = [...this.#byId.values()].sort(newer)
    if (all.length > KEPT_MAX) {
      for (const vm of all.splice(KEPT_MAX)) {
        this.#byId.delete(vm.id)
      }
      this.more = true
    }
    this.all = all
  }

  #forgetAll(): void {
    this.#byId.clear()
    this.#gone.clear()
    this.all = []
    this.loaded = false
    this.error = null
  }

  /** Fetches the list in `afterMs`, unless that is on its way. */
  refresh(afterMs = 0): void {
    if (this.#busy) {
      this.#again = true
    } else if (this.#timer === 0) {
      this.#timer = window.setTimeout(() => void this.#fetch(), afterMs)
    }
  }

  async #fetch(): Promise<void> {
    this.#timer = 0
    this.#busy = true
    this.#again = false
    this.#gone.clear()
    const before = new Set(this.#byId.keys())
    try {
      const page = await listVms(LIST_MAX)
      if (page.more && this.subject !== '') {
        page.vms.push(...(await listVms(KEPT_MAX - LIST_MAX, this.subject)).vms)
      }
      if (!this.watched) {
        return
      }
      const listed = new Map<string, Vm>()
      for (const vm of page.vms) {
        if (!this.#gone.has(vm.id) && vm.state !== 'destroyed') {
          listed.set(vm.id, { ...vm, state: this.#told.get(vm.id) ?? vm.state })
        }
      }
      // started while the list was under way, and not yet in it; and what slices that did not
      // answer are known to hold
      for (const [id, vm] of this.#byId) {
        if (!listed.has(id) && (!before.has(id) || page.unreachable.includes(vm.slice))) {
          listed.set(id, page.unreachable.includes(vm.slice) ? unobserved(vm) : vm)
        }
      }
      this.#byId = listed
      this.unreachable = page.unreachable
      this.absent = page.absent
      this.#again ||= page.unreachable.length > 0 // until it has told what it holds
      this.more = page.more
      this.error = null
      this.loaded = true
      this.#publish()
    } catch (thrown) {
      this.error = thrown instanceof ApiError ? thrown : new ApiError(0, 'ERROR', String(thrown), '', true, 0)
      if (this.error.retryable || this.error.status >= 500) {
        this.#again = true
      }
    } finally {
      this.#busy = false
      this.#told.clear()
    }
    if (this.#again && this.watched) {
      this.refresh(this.error === null ? GAP_MS : AGAIN_MS * 2)
    }
  }
}

export const vms = new Vms()
