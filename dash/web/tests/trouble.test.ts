/* What the page calls unwell, why, and which remedy it offers. */
import { expect, test } from 'vitest'
import type { Change, Member, Region } from '../src/core/types'
import { vmOf } from '../src/lib/api'
import { news } from '../src/lib/news'
import { troubles, verdict, vmTrouble, worst } from '../src/lib/trouble'

const NOW = 1_000_000
const node = (name: string, more: Partial<Member> = {}): Member => ({
  name, region: 'FRA', roles: 'peer', state: 'alive', serving: true, self: false, address: '', version: '', note: '',
  rttUs: 1, sinceMs: NOW - 240_000, generation: 1, slices: [{ slice: '00000a', epoch: 1 }], runs: false, ...more,
})
const region = (code: string, unreachable: number): Region => ({
  index: 0, code, city: '', country: '', status: 'operational', latitude: null, longitude: null, machines: 9, cordoned: 0,
  coresTotal: 9, coresFree: 9, memoryTotal: 9, memoryFree: 9, staleMs: 0, unreachable, devices: 0, devicesFree: 0, down: 0, failing: 0,
})
const vm = (more: object) =>
  vmOf({ id: '7hqf', name: 'photos', machine: 'oak', want: 'run', memory: 1e9, state: 'started', health: 'healthy', restarts: 0, ...more })

test.each([
  ['it runs', {}, null],
  ['an allocation', { want: undefined }, null],
  ['it was stopped', { state: 'stopped', health: '' }, null],
  ['it only starts', { state: 'creating', health: '' }, null],
  ['it ended', { state: 'failed', exit_code: 3 }, ['photos is down', 'Exit code 3. The VM is on oak.']],
  ['it ends again and again', { state: 'creating', health: '', restarts: 14, exit_code: 3 }, ['photos keeps restarting', 'Restarted 14 times. Exit code 3. The VM is on oak.']],
  ['it is mute', { health: '', reason: 'unhealthy' }, ['photos is unhealthy', 'The program does not answer its health check. The VM is on oak.']],
  ['it was restarted often and is well', { restarts: 14 }, null],
])('a VM: %s', (_, more, says) => {
  const found = vmTrouble(vm(more))
  expect(found === null ? null : [found.what, found.why]).toEqual(says)
})

test('all is well', () => {
  const all = troubles([node('a')], [region('FRA', 0)], [vm({})], NOW)
  expect(all).toEqual([])
  expect(verdict(all)).toBe('Cluster is healthy')
})

test('a dead node explains its machines, and comes before what only needs care', () => {
  const sick = vm({ health: '', reason: 'unhealthy' })
  const all = troubles([node('a'), node('b', { state: 'dead' })], [region('FRA', 3)], [sick], NOW)
  expect(all.map((one) => one.what)).toEqual(['b is dead', 'photos is unhealthy'])
  expect(vmTrouble(sick)?.word).toBe('unhealthy')
  expect(all[0]?.why).toBe('Unreachable for 4 min. 3 machines cannot be changed until the node returns. If it has lost power, its programs have stopped.')
  expect(verdict(all)).toBe('1 VM is unhealthy, 1 node needs attention')
  expect([worst(all, 'members'), worst(all, 'vms'), worst(all, 'machines')]).toEqual(['bad', 'warn', null])
})

test('machines that nobody answers for are unwell without a dead node', () => {
  const all = troubles([node('a')], [region('FRA', 3)], [], NOW)
  expect(verdict(all)).toBe('3 machines unreachable')
  expect(all[0]?.why).toContain('FRA')
})

const change = (seq: number, type: string, more: Partial<Change> = {}): Change => ({
  slice: '00000a', seq, type, kind: more.state ?? type.replace(/^[a-z]+_/, ''), timeMs: seq, vm: '', name: '', machine: `m${seq}`, region: 'FRA', cores: 1, memory: 1, state: '', by: '', ...more,
})
const told = (changes: Change[], members: Member[] = []) =>
  news(changes, members, (id) => (id === '7hqf' ? 'ada' : ''), 9).map((one) => `${one.name} ${one.did}${one.who === '' ? '' : `, ${one.who}`}`)

test('news: a VM is told of once, with who launched it; machines that came together are one line', () => {
  const started = change(9, 'vm_changed', { vm: '7hqf', name: 'photos', machine: 'oak', state: 'started' })
  const before = change(8, 'vm_started', { vm: '7hqf', name: 'photos', machine: 'oak', state: 'creating' })
  const gone = change(7, 'vm_destroyed', { vm: 'old1', state: 'destroyed' })
  const came = [change(6, 'machine_added'), change(5, 'machine_added'), change(4, 'machine_cordoned', { by: 'bob' })]
  expect(told([started, before, gone, ...came])).toEqual([
    'photos started on oak, ada',
    'old1 was destroyed',
    '2 machines were added',
    'm4 was cordoned, bob',
  ])
  expect(told([gone], [node('b', { state: 'dead', sinceMs: 8 })])).toEqual(['b is dead', 'old1 was destroyed'])
})

test('news: a run that reaches the end of what was heard has no number', () => {
  const came = Array.from({ length: 63 }, (_, i) => change(63 - i, 'machine_added'))
  expect(told([change(64, 'machine_cordoned', { by: 'bob' }), ...came])).toEqual(['m64 was cordoned, bob', 'Many machines were added'])
  expect(told(came)).toEqual(['63 machines were added'])
})

test('news: the cordon of a claim is left out, and that of an admin is not', () => {
  const oak = (seq: number, type: string, timeMs = seq, by = '') => change(seq, `machine_${type}`, { machine: 'oak', timeMs, by })
  const claim = [oak(3, 'uncordoned'), oak(2, 'cordoned', 1), oak(1, 'added')]
  expect(told(claim)).toEqual(['oak was added'])
  expect(told(claim.slice(0, 1))).toEqual([])
  expect(told([oak(5, 'uncordoned', 5, 'ada'), oak(4, 'cordoned', 4, 'ada'), ...claim])).toEqual(['oak was uncordoned, ada', 'oak was cordoned, ada', 'oak was added'])
  expect(told([oak(2, 'cordoned', 2, 'ada'), oak(1, 'added')])).toEqual(['oak was cordoned, ada', 'oak was added'])
})

test('news: the end of a replica is not the end of its app', () => {
  const changes = ['api', 'photos'].map((name, i) => change(9 - i, 'vm_destroyed', { vm: name, name }))
  const lines = news(changes, [], () => '', 9, (name) => name === 'api').map((one) => `${one.name} ${one.did}`)
  expect(lines).toEqual(['photos was destroyed'])
})
