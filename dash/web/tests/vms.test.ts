/* The list of VMs: what no view shows is not kept, what one shows is bounded. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Change } from '../src/core/types'

const COUNT = 30000
const BATCH = 200

function change(seq: number): Change {
  return {
    slice: '0000a1',
    seq,
    type: 'vm_started',
    timeMs: seq,
    vm: `vm-${seq}`,
    name: 'some-name',
    machine: 'sin-01',
    region: 'SIN',
    cores: 1,
    memory: 1e9,
    state: 'started',
    by: '',
    kind: 'launched',
  }
}

beforeEach(() => {
  vi.useFakeTimers()
  vi.stubGlobal('window', globalThis)
})
afterEach(() => {
  vi.useRealTimers()
  vi.unstubAllGlobals()
})

async function busy(watched: boolean) {
  vi.resetModules()
  const { vms } = await import('../src/lib/vms.svelte')
  vms.watch(watched)
  for (let seq = 1; seq <= COUNT; seq += BATCH) {
    const newest = Array.from({ length: BATCH }, (_, i) => change(seq + BATCH - 1 - i))
    vms.take(newest, 0)
    vi.advanceTimersByTime(250)
  }
  let kept = 0
  for (let seq = 1; seq <= COUNT; seq++) {
    kept += vms.get(`vm-${seq}`) === undefined ? 0 : 1
  }
  return { vms, kept }
}

test('nothing is gathered while no view shows it', async () => {
  expect((await busy(false)).kept).toBe(0)
})

test('a view is shown the newest, at most 10,000', async () => {
  const { vms, kept } = await busy(true)
  expect(kept).toBe(10000)
  expect(vms.all.length).toBe(10000)
  expect(vms.all[0]?.id).toBe(`vm-${COUNT}`)
  expect(vms.more).toBe(true)
  vms.watch(false)
  expect(vms.all.length).toBe(0)
  expect(vms.get(`vm-${COUNT}`)).toBeUndefined()
})

test('a slice that does not answer is asked for again, while a view shows the list', async () => {
  vi.resetModules()
  const fetched = vi.fn(() => Promise.resolve(new Response('{"vms":[],"unreachable":["00000a"]}')))
  vi.stubGlobal('fetch', fetched)
  const { vms } = await import('../src/lib/vms.svelte')
  vms.refresh()
  await vi.advanceTimersByTimeAsync(10_000)
  expect(fetched.mock.calls.length).toBe(3)
  vms.watch(false)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(fetched.mock.calls.length).toBeLessThanOrEqual(4)
  expect(vms.loaded).toBe(false)
})

test('what happens to a VM shows in its state', async () => {
  vi.resetModules()
  const { vms } = await import('../src/lib/vms.svelte')
  vms.take([{ ...change(2), type: 'vm_changed', vm: 'vm-1', state: 'failed' }, { ...change(1), state: 'creating' }], 0)
  expect(vms.get('vm-1')?.state).toBe('failed')
  expect(vms.get('vm-1')?.createdMs).toBe(1)
  vms.take([{ ...change(3), type: 'vm_changed', vm: 'vm-9' }], 0)
  expect(vms.get('vm-9')).toBeUndefined()
})

test('what the stream tells is listed at once, and then at a pace', async () => {
  vi.resetModules()
  const { vms } = await import('../src/lib/vms.svelte')
  vms.take([change(1)], 0)
  expect(vms.all.length).toBe(1)
  vms.take([change(2), change(1)], 0)
  expect(vms.all.length).toBe(1)
  vi.advanceTimersByTime(250)
  expect(vms.all.length).toBe(2)
})

test.each([true, false])('a list does not undo what the stream told while it was under way (known: %s)', async (known) => {
  vi.resetModules()
  const list = JSON.stringify({ vms: [{ id: 'vm-1', state: 'creating' }], unreachable: [] })
  vi.stubGlobal('fetch', () => new Promise((resolve) => setTimeout(() => resolve(new Response(list)), 100)))
  const { vms } = await import('../src/lib/vms.svelte')
  vms.take(known ? [change(1)] : [], 0)
  vms.refresh()
  await vi.advanceTimersByTimeAsync(50)
  vms.take([{ ...change(2), type: 'vm_changed', vm: 'vm-1', state: 'failed' }], 0)
  await vi.advanceTimersByTimeAsync(500)
  expect(vms.all.map((vm) => vm.state)).toEqual(['failed'])
  vms.refresh()
  await vi.advanceTimersByTimeAsync(500)
  expect(vms.all.map((vm) => vm.state)).toEqual(['creating'])
})
