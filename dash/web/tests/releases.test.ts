import { expect, test } from 'vitest'
import { DATABASE_KINDS, serverVersion } from '../src/app/databases'
import { releaseRows, volumesChangedAfter, withoutRepeats } from '../src/app/releases'
import { placeOf } from '../src/app/tabs'
import type { AppEvent, Detail } from '../src/app/types'

let clock = 0
const event = (type: string, release: number | null, more: Partial<AppEvent> = {}) =>
  ({ type: `app_${type}`, release, time: String(clock++), by: 'ada', text: 'nonsense', failure: null, source: null, change_summary: [], ...more }) as AppEvent
const rowsOf = (release: number, history: AppEvent[], stored: number[], rollout: Detail['rollout'] = null) =>
  releaseRows({ release, history, rollout, source: null }, stored.map((number) => ({ release: number, deployed_at: '', from: '', repository: null, branch: null })))
const listed = (...given: Parameters<typeof rowsOf>) => rowsOf(...given).map((row) => `${row.number} ${row.state}${row.stored ? ' stored' : ''}`)
const rolling = (release: number) => ({ release, phase: 'start', by: null, source: null })

test('every deploy has one row, whatever its outcome', () => {
  const history = [event('accepted', 5), event('failed', null), event('failed', 4, { failure: 'cancelled' }), event('deployed', 3), event('scaled', null), event('failed', 2), event('deployed', 1), event('failed', 1), event('destroyed', null), event('deployed', 3)]
  expect(listed(3, history, [5, 3, 2, 1], rolling(5))).toEqual(['5 deploying', 'null failed', '4 cancelled', '3 current stored', '2 failed', '1 replaced stored', '1 failed'])
  expect(listed(1, [event('accepted', 1)], [1], rolling(1))).toEqual(['1 deploying'])
})

test('releases that have left the history keep their rows', () => {
  expect(listed(7, [event('failed', 8)], [7, 6])).toEqual(['8 failed', '7 current stored', '6 replaced stored'])
  expect(listed(7, [], [])).toEqual(['7 current'])
})

test('a change of a volume separates the earlier releases', () => {
  const rows = rowsOf(3, [event('deployed', 3), event('deployed', 2, { change_summary: [{ kind: 'volume' }] }), event('deployed', 1)], [3, 2, 1])
  expect(rows.map((row) => volumesChangedAfter(rows, row))).toEqual([false, false, true])
})

test.each([
  ['a1 b b ! a2 b b ! a3', 'a1 b b !'],
  ['b ! a b ! a b !', '! a b'],
  ['a ? b ! a ? b !', 'a ? b !'],
  ['a b ! a c !', 'a b ! a c'],
])('the output %s is shown as %s', (output, shown) => {
  const lines = output.split(' ').map((text) => ({ text, from: '!?'.includes(text) ? 'fly' : 'err' }))
  expect(withoutRepeats(lines).map((line) => line.text).join(' ')).toBe(shown)
})

test('the addresses of released tabs lead to their content', () => {
  const paneOf = (query: string) => placeOf(new URLSearchParams(query)).pane.id
  for (const id of ['logs', 'metrics', 'releases', 'source', 'variables', 'volumes', 'schedules', 'terminal', 'settings']) {
    expect(paneOf(`tab=${id}`)).toBe(id)
  }
  expect(['tab=network', 'q=error', '', 'tab=nothing'].map(paneOf)).toEqual(['access', 'logs', 'overview', 'overview'])
})

test("a database's version comes from its image", () => {
  const env = [{ name: 'PG_VERSION', value: '17.2-1.pgdg13' }, { name: 'MARIADB_VERSION', value: '1:11.4.5+maria' }]
  expect(Object.values(DATABASE_KINDS).map((kind) => serverVersion(kind, env))).toEqual(['17.2', '11.4.5', ''])
})
