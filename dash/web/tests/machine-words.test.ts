/* Pages word refusals, plans, cleanings and ends from their fields, and never repeat the command line's advice. */
import { expect, test } from 'vitest'
import { ApiError, type Json } from '../src/lib/api'
import { causeText } from '../src/lib/ends'
import { someAre } from '../src/lib/format'
import { careText } from '../src/lib/holding'
import { demandText } from '../src/lib/line'
import { changeText, waitingText, type Row } from '../src/lib/machines-file'
import { launchRefusalText } from '../src/lib/refusal'

const now = new Date(2030, 0, 2, 10, 30).getTime()
const later = new Date(now + 3_600_000).toISOString()

function refused(code: string, fields: Json): string {
  return launchRefusalText(Object.assign(new ApiError(409, code, 'the message', 'use --wait-for-room', false, 0), { fields }), now)
}

test.each([
  ['REGION_FULL', { obstacles: [{ machine: 'pi', state: 'full', holders: [{ subject: 'ana', ends_at: later }] }], obstacle_count: 3 }, 'pi is held by ana until 11:30. 2 more are not free either.'],
  ['REGION_FULL', { obstacles: [{ machine: 'pi', state: 'full', holders: [{ subject: 'ci', held: true }], holders_incomplete: true }] }, 'pi is held by ci while a command runs, and by others.'],
  ['CORDONED', { obstacles: [{ machine: 'pi', state: 'cordoned', cordoned_by: 'ada', cordon_reason: 'bad disk' }] }, 'pi is cordoned by ada: bad disk.'],
  ['REGION_FULL', { obstacles: [{ machine: 'pi', state: 'cleaning' }] }, 'pi is being cleaned.'],
  ['REGION_FULL', {}, 'No suitable machine has room now.'],
  ['NO_MATCH', { unknown_keys: ['bord'] }, 'No machine has the label “bord”.'],
  ['QUOTA', {}, 'the message.'],
])('%s with %j', (code, fields, words) => {
  expect(refused(code, fields)).toBe(words)
})

test('a closed machine says since when and why', () => {
  const care = { state: 'cleaning', sinceMs: now, phase: 'paused', failures: 2, output: 'no route', lastOwner: 'ana' }
  expect(careText(care, now)).toBe("Cleaning since 10:30, after ana's reservation: the next attempt follows. 2 attempts failed with “no route”")
  expect(careText({ ...care, state: 'down' }, now)).toBe('Down since 10:30: its check fails with “no route”')
})

test('an end without a known cause claims none', () => {
  const ends = [['expired', ''], ['destroyed', 'ada'], ['released', 'ana'], ['', '']] as const
  expect(ends.map(([endCause, by]) => causeText({ endCause, by }, 'ana'))).toEqual(['its time was up', 'ada released it', 'you released it', ''])
})

test("a plan has all the cells of the command's", () => {
  const before: Row = { name: 'a', region: 'FRA', address: '10.0.0.1', cores: 4, memory_bytes: 8e9, cores_allocated: 3, memory_allocated_bytes: 0, status: 'available', labels: [] }
  const after = { ...before, address: null, status: 'unavailable', devices: { gpu: 2 } }
  expect(changeText({ action: 'change', before, after, in_use: false })).toBe('FRA · 1 core · 8 GB · available → unavailable · 10.0.0.1 → no address · no devices → 2 × gpu')
  expect(waitingText({ row: 'a', waits_for: 'peer', machine: null, peer: 'beta' })).toContain('waits for beta')
})

test('numbers agree with their words', () => {
  expect([someAre(0, 1, 'machine'), someAre(1, 2, 'machine'), someAre(0, 2, 'machine')]).toEqual(['0 of 1 machine is', '1 of 2 machines is', '0 of 2 machines are'])
  expect(demandText({ region: 'any', cores: 1, memory: 1e6, devices: 'gpu=2' })).toBe('the devices gpu=2')
})
