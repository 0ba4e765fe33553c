/* The page says what the cluster has observed, and sends what the form shows. */
import { expect, test } from 'vitest'
import { entrancesAfter, reachOf, reachSettings, waysIn, type Reach } from '../src/app/audience'
import { expectedOf } from '../src/app/expected'
import { changeOf, fieldsOf, type Setting } from '../src/app/settings'
import { errorsIn } from '../src/app/source'
import type { Entrance } from '../src/app/types'
import type { Detail } from '../src/core/types'
import { diffOf } from '../src/editor/diff'
import { vmOf } from '../src/lib/api'
import { count, volumeRoom } from '../src/lib/format'
import { measured, type AppMetrics } from '../src/lib/metrics'
import { machineLook, vmLook, vmReason } from '../src/lib/status'

test('a machine with room is not full, and a busy one is not green', () => {
  const machine = { coresFree: 0, state: 'free' } as Detail
  const host = { cores: 2, load: 1 }
  expect(machineLook(machine, false, host).word).toBe('up')
  expect(machineLook({ ...machine, state: 'full' }, false).word).toBe('full')
  expect(machineLook(machine, false, { ...host, load: 38 }).tone).toBe('warn')
  expect([0.1 + 0.2, 1234.125].map(count)).toEqual(['0.3', '1,234.125'])
})

test('a VM on a dead host does not look started', () => {
  expect(['started', 'failed'].map((state) => vmLook(state, 'host').word)).toEqual(['unknown', 'failed'])
  const allocations = [vmOf({ state: 'started', reason: 'host' }), vmOf({ state: 'started' })]
  expect(allocations.map((vm) => vmLook(vm.state, vmReason(vm)).word === 'unknown')).toEqual([true, false])
})

test('a thin volume shows what its host can give', () => {
  const disk = { thin: true, size_bytes: 270e9, free_bytes: 75e9 }
  expect([disk, { ...disk, free_bytes: null }, { ...disk, thin: false }].map(volumeRoom)).toEqual(['used, 75 GB free', 'used', 'of 270 GB'])
})

test('what was not measured is not zero', () => {
  const zeros = [0, 0]
  const app: AppMetrics = {
    name: '', owner: '', totals: { requests: 0, errors: 0, connections: 60 }, cpu: zeros, memory: [0, 5], disk: zeros,
    requests: zeros, errors: zeros, latency: [], latency_max: [], connections: [6, 0],
  }
  expect(measured(app)).toMatchObject({ errors: [null, null], cpu: [null, 0], memory: [null, 5], disk: [null, null] })
  expect(measured({ ...app, requests: [0, 1], totals: { ...app.totals, requests: 10 } }).errors).toEqual([null, 0])
})

test('the request for a choice of audience leads to that choice', () => {
  for (const [cluster, choices] of [['lan', ['everyone', 'lan', 'private']], ['everyone', ['everyone', 'private']]] as const) {
    for (const app of [{ private: false, public: false }, { private: false, public: true }, { private: true, public: false }]) {
      const reached = choices.map((to: Reach) => reachOf({ ...app, ...reachSettings(reachOf(app, cluster), to, cluster) }, cluster))
      expect(reached).toEqual(choices)
    }
  }
})

test('a published port stays open to everyone when the app is limited to the LAN', () => {
  const entrance = (kind: string, address: string): Entrance => ({ kind, address, audience: 'everyone', process: null, added_by: null })
  const after = waysIn(entrancesAfter([entrance('stable_port', '30001/tcp'), entrance('published_port', '53/udp')], 'lan'))
  expect(after.map((one) => [one.audience, ...one.ways])).toEqual([['everyone', 'published port 53/udp'], ['lan', 'port 30001/tcp']])
})

test('a form sends the types of the table, and refuses what it cannot read', () => {
  const row = (name: string, type: Setting['type'], field = name) => ({ name, type, field, label: name.replace('memory', 'Memory') }) as Setting
  const rows = [row('memory', 'memory', 'memory_mb'), row('cores', 'cores'), row('http2', 'flag'), row('command', 'words'), row('sleep', 'text')]
  expect(fieldsOf(rows, { memory: '1.5 GB', cores: 'shared', http2: 'on', command: 'sh\n-c\necho a b\n', sleep: ' ' })).toEqual({ memory_mb: 1500, cores: 'shared', http2: true, command: ['sh', '-c', 'echo a b'] })
  expect(() => fieldsOf(rows, { memory: 'much' })).toThrow('Memory')
  expect(changeOf(row('sleep', 'text'), '5m', '')).toEqual({ unset: ['sleep'] })
  expect(changeOf(row('sleep', 'text'), '5m', '5m')).toBeNull()
  expect(changeOf(row('link', 'list'), 'db\ncache', 'db\nmail')).toEqual({ links: ['mail'], unlink: ['cache'] })
})

test('an error belongs to the file and the line that it names', () => {
  expect(errorsIn('compose.yaml', ['compose.yaml:3: bad', 'docker-compose.yaml:4: other', 'no place']).map((one) => one.line)).toEqual([3])
})

test('a diff has the changed lines, and omits distant ones', () => {
  const before = 'a b c d e f g h i j'.replaceAll(' ', '\r\n')
  const lines = diffOf(before, 'A b c d e f g h i j k'.replaceAll(' ', '\n')).map((line) => `${line.kind} ${line.text}`)
  expect(lines.slice(0, 5)).toEqual(['removed a', 'added A', 'same b', 'same c', 'gap '])
  expect(lines.at(-1)).toBe('added k')
  expect(diffOf(null, 'x\n')).toEqual([{ kind: 'added', number: 1, text: 'x' }])
})

test('a deploy expects the commit and the images that its review shows', () => {
  const plan = { commit: '3f9a1c2 Fix the cart', services: [{ image: 'web:1' }, { image: 'db:2' }, { image: 'own:1', builder: {} }] }
  const images = ['web:1', 'db:1', 'own:1'].map((image) => ({ image, state: 'moved', latest_digest: 'sha256:ab' }))
  expect(expectedOf(plan, { images })).toEqual({
    lines: ['Commit 3f9a1c2 Fix the cart', 'Image web:1: updated to sha256:ab', expect.stringContaining('db:2: not looked up')],
    fields: { expect_commit: '3f9a1c2', expect_image: ['web:1@sha256:ab'] },
  })
  expect(expectedOf({ ...plan, commit: null }, null).fields).toEqual({})
})
