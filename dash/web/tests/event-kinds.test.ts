/* The pages have words for every kind and state that the nodes' sources name, so a new one fails here. */
import { expect, test } from 'vitest'
import shape from '../../../client/lib/output/shape.c?raw'
import kinds from '../../../proto/events/event_kind.h?raw'
import care from '../../../proto/model/care_wire.c?raw'
import type { Change } from '../src/core/types'
import { deedOf, KINDS } from '../src/lib/event-kinds'
import { byDay, detailOf, MACHINE_TYPES, VM_TYPES } from '../src/lib/history'
import { careText } from '../src/lib/holding'
import { news } from '../src/lib/news'

const all = (source: string, pattern: RegExp): string[][] => [...source.replaceAll('\\\n', '').matchAll(pattern)].map((match) => match.slice(1))
const namesOf = (name: string): string[] => all(care.split(`${name}(`)[1]?.split('};')[0] ?? '', /"(\w+)"/g).flat()

test('each kind of event has the words of flyrpc', () => {
  expect(Object.entries(KINDS).map(([kind, [, words]]) => [kind, words]).sort()).toEqual(all(kinds, /ROW\(KIND_\w+,\s+"(\w+)",\s+"([^"]+)"\)/g).sort())
})

test("History's filter has each type of event", () => {
  expect([...VM_TYPES, ...MACHINE_TYPES]).toEqual(expect.arrayContaining(all(shape, /\{FLY__V1__EVENT_TYPE__\w+, "(\w+)"\}/g).flat()))
  expect(shape).toContain('{FLY__V1__EVENT_TYPE__EVENT_VM_STARTED, "vm_started"}')
})

test('each state and phase of care reads differently', () => {
  const base = { state: 'cleaning', phase: 'running', sinceMs: 1, failures: 0, output: '', lastOwner: '' }
  for (const texts of [namesOf('care_state_name').map((state) => careText({ ...base, state }, 1)), namesOf('care_phase_name').map((phase) => careText({ ...base, phase }, 1))]) {
    expect(texts.length).toBeGreaterThan(2)
    expect(new Set(texts).size).toBe(texts.length)
  }
})

const change = (seq: number, kind: string, machine: string, more: Partial<Change> = {}): Change => ({
  slice: 'a', seq, type: 'machine_changed', kind, timeMs: seq, vm: '', name: '', machine, region: 'FRA', cores: 1, memory: 1, state: '', by: '', ...more,
})

test('several changes of one machine are one machine, and different kinds stay apart', () => {
  const changes = [change(6, 'reconfigured', 'pi'), change(5, 'reconfigured', 'pi'), change(4, 'down', 'a'), change(3, 'down', 'b'), change(2, 'cleaning_failed', 'pi'), change(1, 'cleaning', 'pi')]
  expect(byDay(changes, () => '')[0]?.rows.map((row) => [row.change.kind, row.machines.size])).toEqual([['reconfigured', 1], ['down', 2], ['cleaning_failed', 1], ['cleaning', 1]])
  expect(news(changes, [], () => '', 9).map(({ name, did }) => `${name} ${did}`)).toEqual(['pi was reconfigured', '2 machines failed their check and went down', 'pi failed its cleaning'])
})

test('a booking tells its time in both views, and a failure its output', () => {
  const [startsMs, endsMs] = [14, 18].map((hour) => new Date(2030, 0, 3, hour).getTime())
  const booked = change(1, 'booked', 'pi', { type: 'vm_booked', vm: 'v', name: 'class', startsMs, endsMs, reservation: { owner: 'ana', devices: '' } })
  expect(detailOf(booked)).toMatch(/^for ana, from .*3 Jan 14:00 until .*18:00$/)
  expect(news([booked], [], () => '', 9)[0]?.did).toMatch(/^was booked on pi from .*3 Jan 14:00 until .*18:00$/)
  expect(detailOf(change(1, 'down', 'pi', { careOutput: 'tcp:22: refused' }))).toBe('“tcp:22: refused”')
  expect(deedOf({ kind: 'moon_landed' }).did).toBe('moon landed')
})
