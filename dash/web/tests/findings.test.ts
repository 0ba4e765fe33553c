/* Buttons, ranks and steps follow from fields: every sentence here is nonsense, or misleads. */
import { expect, test } from 'vitest'
import { appOf } from '../src/lib/apps'
import { adviceOf, type Finding, type Harm } from '../src/lib/findings'
import { progressOf, resultsOf, type Notice } from '../src/lib/progress'
import { troubles, verdict, withFindings } from '../src/lib/trouble'

let count = 0
function finding(code: string, harm: Harm, name: string, kind: string, target: string | null = name): Finding {
  return { about: 'x', level: 'problem', code, harm, subject: { kind: 'app', name }, action: { kind, target }, summary: `blorp ${count++}`, mend: 'flyrpc logs 7hqf' }
}
const live = (app: Record<string, unknown>) => troubles([], [], [], 0, [appOf({ name: 'notes', desired: 1, healthy: 1, state: 'degraded', health: 'degraded', cause: 'zug', ...app })])

test.each([
  ['add_machine', null, '/machines?add=1'],
  ['back_up', null, '/backups'],
  ['limit_audience', null, '/settings'],
  ['protect', 'notes', '/app/notes?protect=1'],
  ['set_up_backups', null, '/backups'],
  ['view_app', 'a/../b?c', '/app/a%2F..%2Fb%3Fc'],
  ['view_backups', null, '/backups'],
  ['view_domains', 'notes', '/app/notes?tab=access'],
  ['view_logs', 'notes', '/app/notes?tab=logs'],
  ['view_machine', 'alpha', '/machine/alpha'],
  ['view_node', 'alpha', '/members?q=alpha'],
  ['view_notifications', null, '/settings'],
  ['view_releases', 'notes', '/app/notes?tab=releases'],
  ['view_settings', 'notes', '/app/notes?tab=settings'],
  ['view_trash', null, '/trash'],
  ['view_users', null, '/users'],
  ['view_vm', 'k3', '/vm/k3'],
  ['view_volumes', 'notes', '/app/notes?tab=volumes'],
  ['of_a_later_version', 'notes', undefined],
])('the action %s chooses the page', (kind, target, href) => {
  expect(adviceOf(finding('any', 'risk', 'other', kind, target)).button?.href).toBe(href)
})

test('an app that fails its requests is red, comes before a missing backup, and appears once', () => {
  const found = [finding('backup_missing', 'risk', 'data', 'set_up_backups', null), finding('app_fails_requests', 'outage', 'notes', 'view_logs')]
  for (const known of [[], live({})]) {
    expect(withFindings(known, found).map((one) => [one.tone, one.href])).toEqual([['bad', '/app/notes?tab=logs'], ['warn', '/backups']])
  }
  expect(live({ problems: [{ kind: 'requests' }] })).toMatchObject([{ tone: 'bad', what: 'notes is failing its requests' }])
})

test('an unwell app hides neither another app nor another kind of problem', () => {
  const found = [finding('app_degraded', 'degraded', 'notes-2', 'view_app'), finding('standby_behind', 'risk', 'notes', 'view_volumes')]
  expect(withFindings(live({}), found)).toHaveLength(3)
})

test('findings with one code and one action are one trouble', () => {
  const all = withFindings([], ['backup_missing', 'backup_missing', 'backup_old'].map((code, i) => finding(code, 'risk', `v${i}`, 'back_up', null)))
  expect(all.map((one) => one.what.endsWith(', and 1 similar problem'))).toEqual([true, false])
  expect(verdict(all)).toBe('Cluster has 2 problems')
})

test('a step has one line, and none is left after the end', () => {
  const notice = (level: Notice['level'], text: string, subject: string | null = null): Notice => ({ level, text, code: 'c', subject, action: null, done_bytes: 0, total_bytes: 0 })
  const all = [notice('step', 'a1', 'a'), notice('output', 'pulling is ignored'), notice('step', 'a2', 'a'), notice('step', 'warning: b', 'b'), notice('warning', 'zug')]
  const { steps, warnings, details } = progressOf(all)
  expect([steps, warnings, details].map((part) => part.map((one) => one.text))).toEqual([['a2', 'warning: b'], ['zug'], ['pulling is ignored']])
  expect(resultsOf(all)).toEqual(['pulling is ignored', 'zug'])
})
