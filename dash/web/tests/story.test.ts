/* The overview and the history tell what happened to apps, and not to their replicas. */
import { expect, test } from 'vitest'
import type { Change } from '../src/core/types'
import { appOf } from '../src/lib/apps'
import { withApps } from '../src/lib/history'
import { news } from '../src/lib/news'
import { eventText, happenings } from '../src/lib/story'

const at = (second: number) => new Date(second * 1000).toISOString()
const history = [
  { type: 'app_accepted', release: 4, time: at(50), by: 'ann', text: 'began to deploy release 4' },
  { type: 'app_deployed', release: 3, time: at(40), by: 'ann', text: 'xyzzy', rollback: { release: 1, service: null } },
  { type: 'app_accepted', release: 3, time: at(30), by: 'ann', text: 'began to deploy release 3' },
  { type: 'app_failed', release: 2, time: at(20), by: 'ann', text: 'release 2 failed: a replica exited with code 1' },
]
const change = (second: number, more: Partial<Change>): Change => ({
  slice: 'a', seq: second, type: 'vm_changed', timeMs: second * 1000, vm: `vm${second}`, name: 'api', machine: 'oak', region: 'FRA',
  cores: 1, memory: 1, state: 'stopped', kind: more.state ?? 'stopped', by: '', ...more,
})

test.each([
  ['xyzzy', 3, { release: 1, service: null }, 'rolled back to release 1, as release 3'],
  ['plugh', 7, { release: 5, service: 'db' }, 'rolled db back to release 5, as release 7'],
  ['deployed release 2 (secrets changed)', 2, undefined, 'deployed release 2 (secrets changed)'],
])('%s', (recorded, release, rollback, shown) => expect(eventText(recorded, release, rollback)).toBe(shown))

test('recent events name the rollback and the failure, but no replica that merely ended', () => {
  const changes = [change(45, { state: 'failed' }), change(42, { type: 'vm_destroyed' }), change(41, { name: 'job' })]
  const lines = news(changes, [], () => '', 9, (name) => name === 'api', happenings('api', history))
  expect(lines.map((one) => `${one.name} ${one.did}`)).toEqual([
    'api: began to deploy release 4',
    'A replica of api failed on oak',
    'job stopped on oak',
    'api: rolled back to release 1, as release 3',
    'api: release 2 failed: a replica exited with code 1',
  ])
})

test('the history puts the events of apps between the others', () => {
  const days = withApps([change(45, {}), change(10, {})], happenings('api', history), (ms) => (ms > 25_000 ? 'today' : 'yesterday'))
  expect(days.map(({ day, rows }) => [day, rows.map((row) => ('change' in row ? row.change.timeMs : row.timeMs) / 1000)])).toEqual([
    ['today', [50, 45, 40]],
    ['yesterday', [20, 10]],
  ])
})

test('a replica is named after its service if the app has several', () => {
  const replicas = [{ id: 'x', process: 'db' }]
  expect(appOf({ name: 'shop', processes: [{}, {}], replicas }).replicaNames.get('x')).toBe('shop/db')
  expect(appOf({ name: 'shop', processes: [{}], replicas }).replicaNames.get('x')).toBe('shop')
})
