/* A request for a reservation takes effect at most once, and an edge waits for it. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'

const SPEC = { region: 'any', whole_machine: true, ttl: '4h' }
const answer = (body: unknown, status = 200) => new Response(JSON.stringify(body), { status })
const refusal = (status: number, code: string) => answer({ error: { code, message: code } }, status)
const WAITER = { state: 'waiting', position: 2, region: 'any', whole_machine: true, detached: { key: 'k' }, vms: [] }

let detach: () => Response
let list: () => Response
let keys: string[]

beforeEach(() => {
  vi.useFakeTimers()
  vi.resetModules()
  keys = []
  detach = () => answer(WAITER)
  list = () => answer({ waiters: [WAITER], unreachable: [] })
  vi.stubGlobal('window', globalThis)
  vi.stubGlobal('fetch', async (path: string, { method, headers }: { method: string; headers: Record<string, string> }) => {
    await new Promise((resolve) => setTimeout(resolve, 100))
    if (path === '/v1/vms') {
      return refusal(409, 'REGION_FULL')
    }
    if (method === 'GET') {
      return list()
    }
    keys.push(headers['Idempotency-Key'] ?? '')
    return detach()
  })
})
afterEach(() => {
  vi.useRealTimers()
  vi.unstubAllGlobals()
})

async function settle<T>(promise: Promise<T>): Promise<T | string> {
  const result = promise.catch(String)
  await vi.advanceTimersByTimeAsync(60_000)
  return result
}

test.each([
  ["a proxy's timeout", () => new Response('<h1>Gateway Timeout</h1>', { status: 504 })],
  ['an answer that is cut off', () => new Response('{"state":', { status: 200 })],
  ['an unknown outcome', () => refusal(503, 'OUTCOME_UNKNOWN')],
])('a request keeps its key after %s', async (_, lost) => {
  const { reserving } = await import('../src/lib/reserving.svelte')
  detach = () => (keys.length <= 2 ? lost() : answer(WAITER))
  expect(await settle(reserving.reserve(SPEC, true))).toBeNull()
  expect([keys.length, new Set(keys).size, reserving.requests.map((one) => one.position)]).toEqual([3, 1, [2]])
})

test('a quota refuses a request at once, and one without an end does not wait', async () => {
  const { reserving } = await import('../src/lib/reserving.svelte')
  detach = () => refusal(429, 'QUOTA')
  expect(await settle(reserving.reserve(SPEC, true))).toBe('ApiError: QUOTA')
  expect(await settle(reserving.reserve({ region: 'any', whole_machine: true }, true))).toMatch('say when the reservation ends')
  expect([keys.length, reserving.requests]).toEqual([1, []])
})

test('a second press takes no second place, also after a reload', async () => {
  const { reserving } = await import('../src/lib/reserving.svelte')
  await settle(reserving.refresh())
  expect(await settle(reserving.reserve(SPEC, true))).toMatch('already wait')
  expect(keys).toEqual([])
})

test('a request stays in view, without a position, while its edge does not answer', async () => {
  const { reserving } = await import('../src/lib/reserving.svelte')
  await settle(reserving.refresh())
  list = () => answer({ waiters: [], unreachable: ['beta'] })
  await settle(reserving.refresh())
  expect([reserving.isUnsure, reserving.requests.map((one) => one.position)]).toEqual([true, [0]])
})

test('the next user sees no request, not even from a late answer', async () => {
  const { reserving } = await import('../src/lib/reserving.svelte')
  const { forgetUser } = await import('../src/lib/signout')
  await settle(reserving.refresh())
  const late = reserving.refresh()
  forgetUser()
  await settle(late)
  expect(reserving.requests).toEqual([])
})
