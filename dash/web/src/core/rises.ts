/* rises - the machines whose cells have become fuller, which is how a launch shows among many machines. */
import { CELL_LEVEL, CELL_MACHINE, type Dirty } from './types'

export class Rises {
  private before: Uint8Array

  constructor(cells: Uint8Array) {
    this.before = cells.slice()
  }

  /** Call after each change of the cells. Returns at most `max` indices, and none for a whole new picture. */
  take(cells: Uint8Array, dirty: Dirty, max: number): number[] {
    const risen: number[] = []
    if (dirty.all || cells.length !== this.before.length) {
      this.before = cells.slice()
      return risen
    }
    for (const index of dirty.indices.subarray(0, dirty.count)) {
      const was = this.before[index] ?? 0
      const cell = cells[index] ?? 0
      this.before[index] = cell
      if (risen.length < max && (was & CELL_MACHINE) !== 0 && (cell & CELL_LEVEL) > (was & CELL_LEVEL)) {
        risen.push(index)
      }
    }
    return risen
  }
}
