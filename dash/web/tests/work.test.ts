import { describe, expect, it } from 'vitest'
import { appOfQueue, byFailure, MOMENTS_MAX, rate, remember, stateOf, type Job, type Moment, type Queue } from '../src/lib/work'

const queue = (done: number): Queue => ({ name: 'q', pending: 2, accepted: 1, working: 1, worked: done, failed: 0, workers: 0, put: 0, done })

const job = (fields: Partial<Job>): Job => ({ id: 'a', queue: 'q', status: 'failed', attempts: 0, attemptsMax: 3, putMs: 0, changedMs: 0, startsMs: 0, user: 'ada', worker: '', error: '', times: '', zone: 'UTC', ...fields })

describe('a list of jobs', () => {
  it('has its failures in one order, however the slices answer', () => {
    const jobs = [job({ id: 'c', changedMs: 1 }), job({ id: 'a', changedMs: 2 }), job({ id: 'b', changedMs: 2 })]
    expect([...jobs].reverse().sort(byFailure)).toEqual(jobs)
  })
  it('says when a delayed job starts, and which clock a schedule follows', () => {
    expect(stateOf(job({ status: 'accepted', startsMs: new Date(2030, 0, 5, 14, 30).getTime() }), 0)).toContain('delayed until 5 Jan 14:30')
    expect(stateOf(job({ times: '0 3 * * *', zone: 'UTC+0200' }), 0)).toBe('scheduled at 0 3 * * * UTC+0200')
  })
  it("knows an app's queue", () => {
    expect(appOfQueue('flylight.cron.ada.shop')).toEqual({ owner: 'ada', name: 'shop' })
    expect(appOfQueue('thumbs')).toBeNull()
  })
})

describe('the speed of a queue', () => {
  it('is not known from one look', () => {
    expect(rate([])).toBeNull()
    expect(rate(remember([], queue(5), 1000))).toBeNull()
  })
  it('is that of the last ten seconds', () => {
    let past: Moment[] = []
    for (let s = 0; s <= 60; s += 2) {
      past = remember(past, queue(s < 50 ? 0 : (s - 50) * 7), s * 1000)
    }
    expect(rate(past)).toBeCloseTo(7)
    expect(past.at(-1)?.open).toBe(4)
  })
  it('forgets the oldest looks', () => {
    let past: Moment[] = []
    for (let i = 0; i < 2 * MOMENTS_MAX; i++) {
      past = remember(past, queue(i), i)
    }
    expect(past).toHaveLength(MOMENTS_MAX)
  })
})
