/* What happened: pages without a hole, and who did what. */
import { expect, test } from 'vitest'
import type { Change } from '../src/core/types'
import { byDay, EMPTY, extended, heard, renewed, type Page } from '../src/lib/history'

const change = (seq: number, more: Partial<Change> = {}): Change => ({
  slice: '00000a', seq, type: 'vm_started', kind: 'launched', timeMs: seq, vm: 'v', name: '', machine: 'oak', region: 'FRA', cores: 1, memory: 1,
  state: 'creating', by: 'ada', ...more,
})
const page = (from: number, to: number, next = 'more'): Page => ({
  changes: Array.from({ length: from - to + 1 }, (_, i) => change(from - i)),
  next,
})
const seqs = (list: Page): number[] => list.changes.map((one) => one.seq)

test('pages become one list, each change once', () => {
  const first = renewed(EMPTY, page(9, 7))
  expect([seqs(first), first.next]).toEqual([[9, 8, 7], 'more'])
  const all = extended(first, page(7, 5, ''))
  expect([seqs(all), all.next]).toEqual([[9, 8, 7, 6, 5], ''])
  const later = renewed(all, page(11, 9))
  expect([seqs(later), later.next]).toEqual([[11, 10, 9, 8, 7, 6, 5], ''])
  expect(seqs(renewed(later, page(11, 9)))).toEqual(seqs(later))
})

test('what does not meet the list takes its place: never a hole', () => {
  expect(renewed(page(9, 7, ''), page(20, 18))).toEqual(page(20, 18))
  expect(seqs(renewed(EMPTY, EMPTY))).toEqual([])
})

test('a list that is left open does not grow for ever', () => {
  const long = page(5000, 1)
  expect(renewed(long, page(5001, 4990)).changes.length).toBe(12)
})

test('each day is there once, though a clock was set back', () => {
  expect(byDay([change(9), change(21), change(8)], (ms) => `${Math.floor(ms / 10)}`).map((one) => one.day)).toEqual(['2', '0'])
})

test('who may not read what was before has what was heard, by the same filter', () => {
  const changes = [change(3), change(2, { region: 'SIN' }), change(1, { type: 'vm_destroyed' })]
  const of = (type: string, region: string) => heard(changes, { type, region }).map((one) => one.seq)
  expect([of('', ''), of('vm_started,vm_changed', ''), of('', 'SIN')]).toEqual([[3, 2, 1], [3, 2], [2]])
})

test('by day; machines that came together are one row', () => {
  const came = ['FRA', 'SIN', 'FRA'].map((region, i) => change(17 - i, { type: 'machine_added', kind: 'added', vm: '', machine: `m${i}`, region }))
  const days = byDay([...page(23, 18).changes, ...came, change(14)], (ms) => `${Math.floor(ms / 10)}`)
  expect(days.map((one) => [one.day, ...one.rows.map((row) => row.machines.size - 1)])).toEqual([['2', 0, 0, 0, 0], ['1', 0, 0, 2, 0]])
  expect([...(days[1]?.rows[2]?.regions ?? [])]).toEqual(['FRA', 'SIN'])
})

test('the cordons of two admins within a second are two rows', () => {
  const cordon = (seq: number, by: string) => change(seq, { type: 'machine_cordoned', kind: 'cordoned', vm: '', machine: `m${seq}`, by })
  const [day] = byDay([cordon(3, 'bob'), cordon(2, 'ada'), cordon(1, 'ada')], () => 'today')
  expect(day?.rows.map((row) => [row.change.by, row.machines.size - 1])).toEqual([['bob', 0], ['ada', 1]])
})
