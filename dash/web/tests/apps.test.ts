import { expect, test } from 'vitest'
import type { Vm } from '../src/core/types'
import { appsOf } from '../src/lib/apps'

const program = { url: 'http://h:1/', nameUrl: '', node: 'n', healthy: true, exitCode: null, signal: null, reason: '', restarts: 0 }
function vm(name: string, release: number, createdMs: number, state = 'started', more: Partial<Vm> = {}): Vm {
  return {
    id: `${name}${createdMs}`, name, region: 'SIN', machine: 'm', cores: 1, memory: 1e9, state, slice: '000001', createdMs,
    destroyedMs: 0, subject: 'ann', release, program, ...more,
  }
}

test('VMs of one name with a release are an app, and others are none', () => {
  const apps = appsOf([vm('shop', 2, 5), vm('shop', 2, 6), vm('by-hand', 0, 7)])
  expect(apps.map((app) => [app.name, app.release, app.copies.length, app.look.word, app.url])).toEqual([
    ['shop', 2, 2, 'running', 'http://h:1/'],
  ])
})

test('while releases change the latest counts, and the unwell come first', () => {
  const down = { program: { ...program, healthy: false, exitCode: 3 } }
  const apps = appsOf([
    vm('a', 1, 1), vm('a', 2, 9, 'creating'), vm('b', 1, 2, 'failed', down), vm('c', 1, 3), vm('c', 1, 4, 'failed', down), vm('d', 4, 5),
  ])
  expect(apps.map((app) => [app.name, app.release, app.look.tone, app.look.word])).toEqual([
    ['b', 1, 'bad', 'down'],
    ['c', 1, 'warn', '1 of 2 healthy'],
    ['a', 2, 'busy', 'updating'],
    ['d', 4, 'ok', 'running'],
  ])
})
