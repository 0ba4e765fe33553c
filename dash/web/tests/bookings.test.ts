/* Periods in forms and on the axis keep their meaning in every zone, and through a change of daylight time. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { vmOf } from '../src/lib/api'
import { groupsOf, periodText, proposal, readPeriod, typedPeriod, usualPeriod } from '../src/lib/bookings'
import { localMs } from '../src/lib/format'
import { addHours, daysOf, hoursOf, spanFor, SPANS, turned } from '../src/plan/axis'

const HOUR = 3_600_000
const at = (text: string): number => Date.parse(text)
const span = (title: string) => SPANS.find((one) => one.title === title)!

beforeEach(() => vi.stubEnv('TZ', 'Europe/Berlin'))
afterEach(() => vi.unstubAllEnvs())

test('the usual start is a full hour in the future, also while the clocks go back', () => {
  const starts = ['00:10', '00:30', '01:10'].map((time) => new Date(usualPeriod(Date.parse(`2030-10-27T${time}Z`)).fromMs).toISOString().slice(11, 16))
  expect(starts).toEqual(['01:00', '02:00', '02:00'])
})

test('a proposal stays in its gap', () => {
  const hours = (from: number, to: number, near: number) => Object.values(proposal({ fromMs: from * HOUR, toMs: to * HOUR }, near * HOUR)).map((ms) => ms / HOUR)
  expect([hours(2, 5, 0), hours(2, 5, 3.1), hours(2, 5, 9), hours(2.1, 9, 0)]).toEqual([[2, 5], [3, 5], [4.75, 5], [2.25, 6.25]])
  expect(hours(2.1, 2.4, 2.3)).toEqual([2.15, 2.4])
})

test('a skipped or repeated hour is no time', () => {
  expect(['2027-03-28T02:30', '2027-10-31T02:30', '', '2027-03-28T03:30'].map(localMs)).toEqual([null, null, null, Date.parse('2027-03-28T01:30Z')])
})

test('a form keeps a given time in the repeated hour, and refuses a typed one', () => {
  const given = { fromMs: at('2027-10-31T00:30Z'), toMs: at('2027-10-31T01:30Z') }
  expect(readPeriod(typedPeriod(given))).toEqual(given)
  expect(periodText(given, 0)).toBe('Sun 31 Oct 02:30 +0200 to 02:30 +0100')
  expect(readPeriod({ ...typedPeriod(given), until: '2027-10-31T02:45' })).toMatch('repeats 02:45')
  expect(readPeriod({ ...typedPeriod(given), until: '2027-10-31T01:00' })).toMatch('after the start')
})

test('the days of the axis begin at midnight, however long they are', () => {
  const fromMs = at('2027-03-27T12:00')
  const view = { fromMs, toMs: addHours(fromMs, 48) }
  expect(daysOf(view).map((day) => (day.toMs - day.fromMs) / HOUR)).toEqual([24, 23, 24])
  expect(hoursOf(view, 12).map((ms) => new Date(ms).getHours())).toEqual([0, 12, 0])
  expect(hoursOf({ fromMs: at('2027-03-28T00:30'), toMs: at('2027-03-28T04:30') }, 1).map((ms) => new Date(ms).getHours())).toEqual([1, 3, 4])
  expect(turned(view, span('7 days'), 1)).toBe(at('2027-04-03T00:00'))
})

test('the view shows a week, or the days of a period', () => {
  const title = (from: string, to: string) => spanFor({ fromMs: at(from), toMs: at(to) }).title
  expect([spanFor(null).title, title('2027-01-07T13:00', '2027-01-07T18:00'), title('2027-01-07T22:00', '2027-01-08T06:00'), title('2027-01-07T09:00', '2027-03-01T09:00')]).toEqual(['7 days', '1 day', '2 days', '30 days'])
})

test('bookings belong together by their owner, name and times', () => {
  const booked = (id: string, subject: string, day: number) => vmOf({ id, name: 'class', subject, state: 'booked', starts_at: `2027-01-0${day}T10:00Z`, ends_at: `2027-01-0${day}T12:00Z` })
  const groups = groupsOf([booked('a', 'ana', 9), booked('b', 'ana', 2), booked('c', 'ana', 2), booked('d', 'ben', 2), vmOf({ id: 'e', state: 'started' })])
  expect(groups.map((group) => group.vms.map(({ id }) => id).join(''))).toEqual(['bc', 'd', 'a'])
})
