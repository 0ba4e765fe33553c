/* Numbers as words have them. */
import { expect, test } from 'vitest'
import { count, logText } from '../src/lib/format'

test.each([0, 7, 999, 1000, 12345, 999999, 1000000, 123456789])('%d has its commas', (value) => {
  expect(count(value)).toBe(value.toLocaleString('en'))
})

test('a log line loses its colour codes, and keeps other text', () => {
  expect(logText('^[[1;32mINFO^[[0m ^[[:alpha:]] ^M b^[[K^M')).toBe('INFO ^[[:alpha:]] ^M b')
})
