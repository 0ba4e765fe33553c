/* What a VM went through: the lines are those that node/platform/runtime/keeper writes. */
import { expect, test } from 'vitest'
import type { Change } from '../src/core/types'
import { vmOf } from '../src/lib/api'
import { lifeOf, saidOf, type Said } from '../src/lib/life'

const vm = vmOf({ id: 'abc', created: '2026-11-21T09:30:00.000Z', subject: 'ada', want: 'run' })

function said(...texts: string[]): Said[] {
  return texts.map((text, i) => ({ timeMs: vm.createdMs + i + 1, text }))
}
function words(lines: readonly Said[], changes: readonly Change[] = [], goneMs = 0): string[] {
  return lifeOf(vm, lines, changes, goneMs).map((step) => step.words)
}

test('a crash is one step, with its reason and the pause', () => {
  const lines = said('creating', 'creating: exited with 3; starts again in 1 s', 'creating: exited with 3', 'started')
  const life = ['running', 'exited with code 3; starts again in 1 s', 'starting', 'launched by ada']
  expect(words(lines)).toEqual(life)
  expect(words([...lines, ...lines.slice(2)])).toEqual(life)
  const atOnce = said('stopping', 'stopped').map((one) => ({ ...one, timeMs: vm.createdMs }))
  expect(words([...atOnce, ...atOnce])).toEqual(['stopped', 'stopping', 'launched by ada'])
})

test.each([
  ['started: its health check gets no answer', 'running: its health check gets no answer'],
  ['creating: nothing answers at its port 80: Connection refused', 'starting: nothing answers at its port 80: Connection refused'],
  ['stopping', 'stopping'],
  ['stopped: exited with 0', 'stopped: exited with code 0'],
  ['failed: killed: over its 100 MB of memory', 'failed: killed: over its 100 MB of memory'],
  ['there is no way out of this VM: no slirp4netns', 'there is no way out of this VM: no slirp4netns'],
])('%s', (line, step) => {
  expect(words(said(line))[0]).toBe(step)
})

test('without the log, what the page has heard', () => {
  const at = vm.createdMs
  const change = { vm: 'abc', type: 'vm_changed', timeMs: at + 2, state: 'failed', by: '' } as Change
  const changes = [change, { ...change, timeMs: at + 1, state: 'started' }, { ...change, vm: 'abd' }]
  expect(words([], changes, at + 3)).toEqual(['destroyed', 'failed', 'running', 'launched by ada'])
})

test('who asked for it is named, beside what it led to', () => {
  const at = vm.createdMs
  const change = { vm: 'abc', type: 'vm_changed', timeMs: at + 1, state: 'stopping', by: 'bob' } as Change
  const gone = { ...change, type: 'vm_destroyed', timeMs: at + 9, state: 'destroyed', by: 'eve' }
  expect(words(said('stopping', 'stopped'), [gone, change], at + 9)).toEqual([
    'destroyed by eve',
    'stopped',
    'stopping',
    'bob stopped the VM',
    'launched by ada',
  ])
})

test('a line of the log', () => {
  expect(saidOf('2026-11-21T09:30:00.123Z fly started')).toEqual({ timeMs: vm.createdMs + 123, text: 'started' })
  expect(saidOf('2026-11-21T09:30:00.123Z out a fly started')).toBeNull()
  expect(saidOf('')).toBeNull()
})
