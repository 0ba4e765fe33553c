/* A request for a reservation makes at most one VM, overtakes no waiter, and says why it ends. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'

const SPEC = { region: 'any', whole_machine: true }
const answer = (body: unknown, status = 200) => new Response(JSON.stringify(body), { status })
const refusal = (status: number, code: string) => answer({ error: { code, message: code } }, status)
const place = (turn: boolean) => answer({ ticket: 'aa', turn, position: turn ? 1 : 2 })
const launched = () => answer({ vm: { id: 'vm-1', state: 'started' } }, 201)

let line: () => Response
let launch: () => Response
let keys: string[]
let bodies: unknown[]

beforeEach(() => {
  vi.useFakeTimers()
  vi.resetModules()
  keys = []
  bodies = []
  launch = launched
  vi.stubGlobal('window', globalThis)
  vi.stubGlobal('fetch', async (path: string, { headers, body }: { headers: Record<string, string>; body: string }) => {
    await new Promise((resolve) => setTimeout(resolve, 100))
    if (path !== '/v1/vms') {
      return line()
    }
    keys.push(headers['Idempotency-Key'] ?? '')
    bodies.push(JSON.parse(body))
    return launch()
  })
})
afterEach(() => {
  vi.useRealTimers()
  vi.unstubAllGlobals()
})

/** A request that has waited behind another one for a minute. */
async function waiting() {
  const { reserving } = await import('../src/lib/reserving.svelte')
  line = () => place(false)
  launch = () => refusal(409, 'REGION_FULL')
  void reserving.reserve(SPEC, true)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(bodies).toEqual([{ ...SPEC, newcomer: true }])
  keys = []
  launch = launched
  expect(reserving.requests.map((one) => one.position)).toEqual([2])
  return reserving
}

test.each([
  ["a proxy's timeout", () => new Response('<h1>Gateway Timeout</h1>', { status: 504 })],
  ['an answer that is cut off', () => new Response('{"vm":', { status: 201 })],
  ['an unknown outcome', () => refusal(503, 'OUTCOME_UNKNOWN')],
])('a waiter keeps its key after %s', async (_, lost) => {
  const reserving = await waiting()
  line = () => place(true)
  launch = () => (keys.length <= 6 ? lost() : launched())
  await vi.advanceTimersByTimeAsync(60_000)
  expect([keys.length, new Set(keys).size, reserving.requests.length]).toEqual([7, 1, 0])
  expect(bodies.at(-1)).toEqual({ ...SPEC, ticket: 'aa' })
})

test('a waiter gives the line ten seconds to return', async () => {
  await waiting()
  line = () => refusal(503, 'UNAVAILABLE')
  await vi.advanceTimersByTimeAsync(9000)
  expect(keys).toEqual([])
  await vi.advanceTimersByTimeAsync(4000)
  expect(keys).toHaveLength(1)
})

test("the user's quota ends the wait, with its reason", async () => {
  const reserving = await waiting()
  line = () => place(true)
  launch = () => refusal(429, 'QUOTA')
  await vi.advanceTimersByTimeAsync(10_000)
  expect([keys.length, reserving.requests[0]?.error]).toEqual([1, 'QUOTA.'])
})

test('a waiter keeps its place while its own reservations use up its quota', async () => {
  const reserving = await waiting()
  line = () => place(true)
  launch = () => (keys.length <= 2 ? answer({ error: { code: 'QUOTA', cause: 'QUOTA_IN_USE' } }, 429) : launched())
  await vi.advanceTimersByTimeAsync(10_000)
  expect([keys.length, reserving.requests]).toEqual([3, []])
})

test('a request that gets no place does not overtake the line', async () => {
  const { reserving } = await import('../src/lib/reserving.svelte')
  launch = () => refusal(409, 'REGION_FULL')
  line = () => refusal(429, 'QUOTA')
  const result = reserving.reserve(SPEC, true).catch(String)
  await vi.advanceTimersByTimeAsync(30_000)
  expect([await result, bodies]).toEqual(['ApiError: QUOTA', [{ ...SPEC, newcomer: true }]])
})

test('a second press takes no second place', async () => {
  const reserving = await waiting()
  await expect(reserving.reserve(SPEC, true)).rejects.toThrow('already wait')
  expect(reserving.requests).toHaveLength(1)
})

test("a user's request ends with the session, and launches nothing for the next user", async () => {
  const reserving = await waiting()
  const { forgetUser } = await import('../src/lib/signout')
  forgetUser()
  line = () => place(true)
  await vi.advanceTimersByTimeAsync(30_000)
  expect([reserving.requests, keys]).toEqual([[], []])
})
