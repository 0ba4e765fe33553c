/* Who has a machine until when. */
import { expect, test } from 'vitest'
import { vmOf } from '../src/lib/api'
import { endOf, left, untilText } from '../src/lib/holding'

const HOUR = 3_600_000
const now = new Date(2030, 0, 2, 10, 30).getTime()
const at = (hours: number): string => new Date(now + hours * HOUR).toISOString()
const vm = (id: string, fields: Record<string, unknown> = {}) => vmOf({ id, machine: 'lab-1', state: 'started', subject: 'ana', ...fields })

test('the lease of a held VM is its end only once it is revoked', () => {
  const held = { held: true, ends_at: at(0.01) }
  expect(endOf(vm('a', held))).toBe(Infinity)
  expect(untilText(vm('a', held), now)).toBe('while a command runs')
  expect(untilText(vm('a', { ...held, limit_at: at(2) }), now)).toBe('while a command runs, at most until 12:30')
  expect(untilText(vm('a', { ...held, limit_at: at(2), revoked_by: 'ben' }), now)).toBe('revoked, at most until 10:30')
})

test('an end that the page has not read is not called endless', () => {
  const { terms, ...told } = vm('a')
  expect(terms).toBeDefined()
  expect(untilText(told, now)).toBe('')
  expect(untilText(vm('a'), now)).toBe('without an end')
  expect(untilText(vm('a', { ends_at: at(24) }), now)).toBe('until Thu 3 Jan 10:30')
})

test('the time that is left is never more than there is', () => {
  expect([-5, 59_999, 2 * HOUR - 1, 2 * HOUR, 76.5 * HOUR].map(left)).toEqual(['0 s', '59 s', '1 h 59 min', '2 h', '3 d 4 h'])
})
