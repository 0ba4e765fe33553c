/* The gaps between bookings leave room for holders and cleanings, and a local time must be unambiguous. */
import { afterEach, expect, test, vi } from 'vitest'
import { gapsOf, localMs, proposal, type Booking } from '../src/lib/bookings'

const HOUR = 3_600_000
const booked = (from: number, to: number): Booking => ({ id: '', name: '', subject: '', machine: '', startsMs: from * HOUR, endsMs: to * HOUR, missed: false })

afterEach(() => vi.unstubAllEnvs())

test.each([
  ['an empty machine', [], 0, 0, [[1.25, Infinity]]],
  ['a holder without an end', [], Infinity, 0, []],
  ['bookings that touch', [booked(3, 4), booked(4, 5)], 2, 0, [[2, 3], [5, Infinity]]],
  ['cleanings', [booked(3, 4), booked(5, 6)], 2, 0.25, [[2.25, 2.75], [4.25, 4.75], [6.25, Infinity]]],
  ['a holder that delays a booking', [booked(3, 4)], 7, 0, [[7, Infinity]]],
])('the gaps with %s', (_, bookings, free, clean, gaps) => {
  expect(gapsOf(bookings, free * HOUR, clean * HOUR, 1.1 * HOUR).map(({ fromMs, toMs }) => [fromMs / HOUR, toMs / HOUR])).toEqual(gaps)
})

test('a proposal stays in its gap', () => {
  const gap = { fromMs: 2 * HOUR, toMs: 5 * HOUR }
  expect([0, 3.1, 9].map((at) => proposal(gap, at * HOUR, 2 * HOUR)).map(({ fromMs, toMs }) => [fromMs / HOUR, toMs / HOUR])).toEqual([[2, 4], [3, 5], [4.75, 5]])
})

test('a skipped or repeated hour is no time', () => {
  vi.stubEnv('TZ', 'Europe/Berlin')
  expect(['2027-03-28T02:30', '2027-10-31T02:30', '', '2027-03-28T03:30'].map(localMs)).toEqual([null, null, null, Date.parse('2027-03-28T01:30Z')])
})
