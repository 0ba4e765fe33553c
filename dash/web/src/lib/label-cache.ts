/*
 * label-cache - the labels of the machines that a large table shows. It loads them in blocks of neighbouring indices.
 */
import { listMachines } from './machines'

const BLOCK = 250
const FRESH_MS = 10_000

export class LabelCache {
  readonly #blocks = new Map<number, { askedAt: number; labels: ReadonlyMap<number, string> }>()

  /** `onloaded` runs after a block has come. */
  constructor(readonly onloaded: () => void) {}

  /** Null: they are not known yet. Asks again for a block that is no longer fresh. */
  get(index: number): string | null {
    const number = Math.floor(index / BLOCK)
    const block = this.#blocks.get(number) ?? { askedAt: -Infinity, labels: new Map<number, string>() }
    if (performance.now() - block.askedAt > FRESH_MS) {
      block.askedAt = performance.now()
      this.#blocks.set(number, block)
      listMachines(number === 0 ? {} : { after: String(number * BLOCK - 1) }, BLOCK).then(
        ({ rows }) => {
          block.labels = new Map(rows.map((row) => [row.index, row.labels.join(' ')]))
          this.onloaded()
        },
        () => undefined,
      )
    }
    return block.labels.get(index) ?? null
  }

  /** After a machine has changed. */
  expire(): void {
    for (const block of this.#blocks.values()) {
      block.askedAt = -Infinity
    }
  }
}
