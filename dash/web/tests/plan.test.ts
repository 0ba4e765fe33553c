/* A refusal's offers, notices, ends and the ssh command come from fields, with times in the browser's zone. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import edge from '../../../proto/fly/v1/edge.proto?raw'
import line from '../../../proto/fly/v1/line.proto?raw'
import { ApiError, vmOf, type Json } from '../src/lib/api'
import type { Notice } from '../src/lib/detached'
import { causeText } from '../src/lib/ends'
import { refusalText } from '../src/lib/refusal'
import { laterShareText, noTimeText, offersFor } from '../src/plan/offers'
import { sshCommand } from '../src/plan/ssh.svelte'
import { noticeText, startText } from '../src/plan/words'

const now = Date.parse('2030-01-02T01:00Z')
const utc = (clock: string): string => `2030-01-02T${clock}:00.000Z`
const refusal = (fields: Json) => Object.assign(new ApiError(409, 'REGION_FULL', 'in UTC', '', false, 0), { fields })
const WHOLE = { region: 'FRA', whole_machine: true, where: 'board', name: 'x' }

beforeEach(() => vi.stubEnv('TZ', 'Asia/Tokyo'))
afterEach(() => vi.unstubAllEnvs())

test('the longest time now and the earliest later one are offered, each on its machine', () => {
  const obstacles = [
    { machine: 'a', clean_s: 600, bookings: [{}], free_until: utc('02:50'), free_from: utc('09:10'), bookable_until: utc('13:10') },
    { machine: 'b', bookings: [{}], free_until: utc('02:00'), free_from: utc('05:00'), bookable_until: utc('09:00') },
    { machine: 'c', free_from: utc('04:00') },
  ]
  const rest = { region: 'any', whole_machine: true, name: 'x' }
  expect(offersFor(refusal({ obstacles }), { ...WHOLE, ttl: '4h' }, now)).toEqual([
    { words: 'A shorter time works: a is free until 11:50, because a cleaning takes 10 min.', verb: 'Reserve until 11:50', request: { ...rest, candidates: ['a'], ends_at: utc('02:50') } },
    { words: 'b can be booked from 14:00.', verb: 'Book 14:00 to 18:00', request: { ...rest, candidates: ['b'], starts_at: utc('05:00'), ends_at: utc('09:00') } },
  ])
  expect(offersFor(refusal({ obstacles }), WHOLE, now).map(({ verb }) => verb)).toEqual(['Reserve until 11:50'])
})

test('a refused share is told its earliest time', () => {
  const thrown = refusal({ obstacles: [{ machine: 'a', free_from: utc('09:10') }, { machine: 'b', free_from: utc('05:00') }, { machine: 'c' }] })
  expect(laterShareText(thrown, { region: 'FRA', devices: 'gpu=1' }, now)).toBe('b has room for it from 14:00.')
  expect(laterShareText(thrown, WHOLE, now)).toBe('')
})

test("a group gets only its own refusal's offers", () => {
  const fields = { obstacles: [{ machine: 'a', free_until: utc('03:00') }], bookable_count: 4, bookable_from: utc('05:00'), bookable_until: utc('09:00') }
  const offers = offersFor(refusal(fields), { ...WHOLE, count: 6, starts_at: utc('02:00'), ends_at: utc('06:00') }, now)
  expect(offers.map(({ verb, request }) => [verb, request.count, request.starts_at, request.where])).toEqual([['Book 4', 4, utc('02:00'), 'board'], ['Book 14:00 to 18:00', 6, utc('05:00'), 'board']])
  expect(noTimeText(refusal({ obstacles: [{ no_time: 'endless_holder' }] }))).toMatch('gives that reservation an end')
})

test("a refusal's period is in the browser's zone", () => {
  expect(refusalText(refusal({ period: { summary: 'a is booked by ben', starts_at: utc('16:00'), ends_at: utc('18:00') } }))).toBe('a is booked by ben for Thu 3 Jan 01:00 to 03:00.')
})

test('each kind of notice, and each reason for no start, has words', () => {
  const names = (prefix: string) => [...(edge + line).matchAll(new RegExp(`^ +${prefix}(\\w+) = [1-9]`, 'gm'))].map(([, name]) => name!.toLowerCase())
  const notice = { name: 'x', machine: 'a', startsMs: now, endsMs: now, by: 'ada', reason: '' } as Notice
  const [kinds, reasons] = [names('NOTICE_KIND_'), names('NO_START_')]
  expect(Math.min(kinds.length, reasons.length)).toBeGreaterThan(5)
  expect(kinds.filter((kind) => noticeText({ ...notice, kind }, vmOf({}), now) === null)).toEqual([])
  expect(reasons.filter((noStart) => startText({ startMs: 0, noStart }, now) === '')).toEqual([])
  expect(noticeText({ ...notice, kind: 'ending' }, vmOf({ fixed_end: true }), now)?.detail).toMatch('cannot be extended')
  expect(noticeText({ ...notice, kind: 'turn' }, undefined, now)).toBeNull()
})

test('a shortening is told only while its end holds', () => {
  const notice = { kind: 'shortened', name: 'x', machine: 'a', startsMs: 0, endsMs: Date.parse(utc('02:00')), by: 'ada', reason: '' } as Notice
  const isTold = (vm: Json) => noticeText(notice, vmOf({ reserved: true, ...vm }), now) !== null
  expect([{ ends_at: utc('02:00') }, { ends_at: utc('09:00') }, {}, { held: true }].map(isTold)).toEqual([true, false, false, true])
})

test('a booking is cancelled, and a hand-over is no release', () => {
  expect(causeText({ type: 'vm_unbooked', endCause: 'destroyed', by: 'ada', endReason: 'exam' }, 'ana')).toBe('ada cancelled it: exam')
  expect(causeText({ type: 'vm_destroyed', endCause: 'taken', by: 'ben' }, 'ana')).toBe('ben took it over')
})

test.each([
  ['10.0.2.1', '', 'ssh 10.0.2.1'],
  ['pi-1.lab:2222', 'lab', 'ssh -p 2222 lab@pi-1.lab'],
  ['[fd00::1]:22', 'lab', 'ssh -p 22 lab@fd00::1'],
  ['fd00::1', 'a b', "ssh -l 'a b' fd00::1"],
  ['https://pdu.lab/3', 'lab', null],
  ['-oProxyCommand=x', '', null],
  ['pi-1;reboot', '', null],
])('the address %s with the account "%s"', (address, account, command) => {
  expect(sshCommand(address, account)).toBe(command)
})
