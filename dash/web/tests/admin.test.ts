/* What an admin's pages say of ailing machines, holdings, searches and figures. */
import { expect, test } from 'vitest'
import type { Detail, Member, Region } from '../src/core/types'
import { regionTakenText } from '../src/core/words'
import type { Finding } from '../src/lib/findings'
import { keyHappenings } from '../src/lib/history'
import { holdingText, type Holding } from '../src/lib/holdings'
import { finds, isAmbiguous } from '../src/lib/search'
import { machineLook, slicesOf } from '../src/lib/status'
import { troubles, verdict, withFindings } from '../src/lib/trouble'
import { periodOptions } from '../src/lib/usage'

const region = (more: Partial<Region>): Region => ({ unreachable: 0, down: 0, failing: 0, coresTotal: 100, coresFree: 100, memoryTotal: 100, memoryFree: 100, devices: 0, devicesFree: 0, ...more }) as Region
const care = { state: 'down', sinceMs: 0, phase: '', failures: 0, output: 'no route', lastOwner: '' }

test('an ailing machine ends the health at once, and is one trouble when its name and its finding follow', () => {
  const regions = [region({ down: 1 }), region({ failing: 3 })]
  expect(verdict(troubles([], regions, [], 0))).toBe('1 machine is down, 3 machines fail their cleaning')
  const named = troubles([], regions, [], 0, [], { down: [{ name: 'pi-2', care }], failing: [{ name: 'a', care }, { name: 'b', care }] })
  const found = withFindings(named, [{ code: 'machine_down', level: 'warning', action: null, subject: null } as Finding])
  expect(found.map(({ why, href }) => [why.replace(/\d\d:\d\d/, 'T'), href])).toEqual([['pi-2: Down since T: its check fails with “no route”', '/machine/pi-2'], ['a, b and 1 more', '/machines?q=failing']])
})

test('a failing cleaning does not look like a running one', () => {
  expect([false, true].map((failing) => machineLook({ state: 'cleaning', failing } as Detail, false))).toEqual([{ tone: 'busy', word: 'cleaning' }, { tone: 'warn', word: 'cleaning fails' }])
})

test("a region's figure counts memory, and shows its devices apart", () => {
  expect([region({ devices: 4 }), region({ memoryFree: 25 })].map(regionTakenText)).toEqual([' · 0 %, devices 100 %', ' · 75 %'])
})

test('quotes ask for one name', () => {
  expect([finds('PI-1', ['pi-10']), finds('"pi-1"', ['pi-10']), finds('"PI-1"', ['x', 'pi-1']), finds('', ['x'])]).toEqual([true, false, true, true])
  expect([['pi-1', 'pi-10'], ['pi-1'], ['pi-10', 'pi-11']].map((names) => isAmbiguous('pi-1', names))).toEqual([true, false, false])
})

test("a holding's times are the browser's, and not those of the server's text", () => {
  const at = (hour: number): string => new Date(2030, 0, 3, hour).toISOString()
  const booking: Holding = { kind: 'booking', id: 'v', name: 'class', owner: 'ana', machine: 'pi', starts_at: at(14), ends_at: at(18), text: 'UTC' }
  expect(holdingText(booking)).toMatch(/^ana's booking class on pi, from .*14:00 until .*18:00$/)
  expect(holdingText({ ...booking, kind: 'reservation', ends_at: null, held: true, devices: { gpu: [0, 2] } })).toBe("ana's reservation class on pi (gpu no. 0, 2), while its command runs")
  expect(holdingText({ ...booking, kind: 'guest' })).toMatch(/^ana's access as a guest to class on pi, from .*14:00 until .*18:00$/)
  expect(holdingText({ ...booking, kind: 'team', text: 'as it is' })).toBe('as it is')
})

test('History has the addition and the removal of a key, each with its author', () => {
  const key = { user: 'ana', fingerprint: 'SHA256:x', added_at: '2030-01-01T00:00:00Z', added_by: 'ana', removed_at: null, removed_by: null }
  expect(keyHappenings(key).map(({ did, by }) => [did, by])).toEqual([['got the SSH key SHA256:x', 'ana']])
  expect(keyHappenings({ ...key, removed_at: '2030-01-02T00:00:00Z', removed_by: 'root' })[1]).toMatchObject({ did: 'lost the SSH key SHA256:x', by: 'root', timeMs: Date.UTC(2030, 0, 2) })
})

test("the command of Usage has the page's period", () => {
  const now = new Date(2030, 0, 20)
  expect(['7d', 'month', 'last-month'].map((period) => periodOptions(period, now))).toEqual(['--since 7d', '--since 2030-01-01', '--since 2029-12-01 --until 2030-01-01'])
})

test('a peer has no slice that another has taken over', () => {
  const members = [[{ slice: 'a', epoch: 1 }], [{ slice: 'a', epoch: 2 }, { slice: 'b', epoch: 1 }]].map((slices, i) => ({ name: `p${i}`, slices }) as unknown as Member)
  expect(members.map((one) => slicesOf(members, one).length)).toEqual([0, 2])
})
