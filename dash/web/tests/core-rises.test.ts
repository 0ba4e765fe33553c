import { expect, test } from 'vitest'
import { Rises } from '../src/core/rises'

const changed = (...indices: number[]) => ({ all: false, count: indices.length, indices: Uint32Array.from([...indices, 0]) })

test('only a machine that became fuller rises, and only once', () => {
  const rises = new Rises(Uint8Array.of(0x80, 0x85, 0x85, 0, 0x81))
  const cells = Uint8Array.of(0x81, 0x84, 0xa5, 0x83, 0x9f) // launch, destroy, cordon, new machine, launch
  expect(rises.take(cells, changed(0, 1, 2, 3, 4), 9)).toEqual([0, 4])
  expect(rises.take(cells, changed(0, 4), 9)).toEqual([])
})

test('a new picture lights nothing, and a burst is bounded', () => {
  const rises = new Rises(Uint8Array.of(0x80, 0x80))
  expect(rises.take(Uint8Array.of(0x81, 0x81), { ...changed(), all: true }, 9)).toEqual([])
  expect(rises.take(Uint8Array.of(0x82, 0x82), changed(0, 1), 1)).toEqual([0])
})
