import { expect, test } from 'vitest'
import { deployCommand } from '../src/app/command'
import { subjectsOf, survivesRollback } from '../src/app/differences'
import type { Difference } from '../src/app/types'

test("the deploy form's command has all that chooses the source and the app", () => {
  expect(deployCommand(' https://git.example/a/b.git', { branch: 'fix/it', subdirectory: 'my app', name: 'shop' })).toBe("flyrpc deploy https://git.example/a/b.git --branch fix/it --subdirectory 'my app' --name shop")
  expect(deployCommand('', { branch: '', name: ' ' })).toBe('flyrpc deploy')
  expect(deployCommand('x; rm y', {})).toBe("flyrpc deploy 'x; rm y'")
})

test('a rollback keeps secrets, and what was set after the deploy unless it restores that', () => {
  const of = (kind: string, name: string, persistent: boolean): Difference => ({ process: 'web', kind, name, change: 'changed', from: null, to: null, persistent })
  const all = [of('secret', 'KEY', false), of('variable', 'MODE', true), of('schedule', 'nightly', true), of('variable', 'FROM_FILE', false)]
  expect(subjectsOf(all.filter((one) => survivesRollback(one, false)))).toBe('secret KEY, variable MODE, schedule nightly')
  expect(subjectsOf(all.filter((one) => survivesRollback(one, true)))).toBe('secret KEY')
})
