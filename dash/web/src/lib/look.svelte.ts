/*
 * look - machines with their exact numbers, as Svelte state. The dash tells them of few machines
 * (Fleet.look), so only these are shown by name; more are cells of the canvas.
 */
import { untrack } from 'svelte'
import { CELL_MACHINE, type Detail } from '../core/types'
import { fleet, live } from './live.svelte'

/** So many machines are shown by name at most. */
export const NAMED_MAX = 512
/** So many are shown as shelves. */
export const SHELVES_MAX = 12
const PACE_MS = 100

/** Indices of the machines of a region, or of all (null); none if there are more than NAMED_MAX. */
function indicesOf(region: number | null): number[] {
  const found: number[] = []
  for (let i = 0; i < fleet.count; i++) {
    if (((fleet.cells[i] ?? 0) & CELL_MACHINE) !== 0 && (region === null || fleet.regionOf[i] === region)) {
      if (found.length === NAMED_MAX) {
        return []
      }
      found.push(i)
    }
  }
  return found
}

function same(a: readonly Detail[], b: readonly Detail[]): boolean {
  return a.length === b.length && a.every((one, i) => one === b[i])
}

/** Call while a component is made; `wanted` gives indices, and is called anew when what it reads changes. */
export function lookAt(viewer: string, wanted: () => readonly number[]): { readonly all: readonly Detail[] } {
  let all = $state.raw<readonly Detail[]>([])
  $effect(() => {
    const indices = wanted()
    let timer = 0
    let readMs = -Infinity
    function read(): void {
      timer = 0
      const next = indices.flatMap((i) => fleet.details.get(i) ?? [])
      if (!same(next, all)) {
        all = next
        readMs = performance.now()
      }
    }
    fleet.look(viewer, indices)
    const stop = fleet.subscribe(['details'], () => {
      const left = readMs + PACE_MS - performance.now()
      if (left <= 0) {
        read() // the first after a pause is in this very frame
      } else {
        timer ||= window.setTimeout(read, left)
      }
    })
    untrack(read)
    return () => {
      stop()
      window.clearTimeout(timer)
      fleet.look(viewer, [])
    }
  })
  return {
    get all() {
      return all
    },
  }
}

/** All machines of a region (undefined: of all), by name; none while there are too many. */
export function lookAtRegion(viewer: string, region: () => number | undefined): { readonly all: readonly Detail[] } {
  const looked = lookAt(viewer, () => {
    void live.layout
    return indicesOf(region() ?? null)
  })
  const sorted = $derived([...looked.all].sort((a, b) => (a.name < b.name ? -1 : 1)))
  return {
    get all() {
      return sorted
    },
  }
}

/** How much of it is taken, of the scarcest of cores, memory and devices: 0 to 100, and 100 only when nothing is left. */
export function takenOf(machines: readonly Detail[]): number {
  let sum = 0
  for (const one of machines) {
    sum += Math.max(1 - one.coresFree / (one.cores || 1), 1 - one.memoryFree / (one.memory || 1), (one.devices - one.devicesFree) / (one.devices || 1))
  }
  return machines.length === 0 ? 0 : Math.floor((100 * sum) / machines.length + 1e-9)
}
