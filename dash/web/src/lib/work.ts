/*
 * work - queues of jobs: what the dash tells of them, and how fast they go. All but the questions is pure.
 */
import { absentOf } from './absent'
import { ask, number, objects, text, time, type Json } from './api'
import { age, dayClock } from './format'

export interface Queue {
  readonly name: string
  readonly pending: number
  readonly accepted: number
  readonly working: number
  readonly worked: number
  readonly failed: number
  readonly workers: number
  /** Ever. */
  readonly put: number
  readonly done: number
}

export interface Job {
  readonly id: string
  readonly queue: string
  readonly status: string
  readonly attempts: number
  readonly attemptsMax: number
  readonly putMs: number
  readonly changedMs: number
  /** Of a delayed job; otherwise 0. */
  readonly startsMs: number
  readonly user: string
  readonly worker: string
  readonly error: string
  /** Of a plan, which puts jobs at these times; "": it is a job. */
  readonly times: string
  /** Of the clock that `times` follow: "UTC", or such as "UTC+0200". */
  readonly zone: string
}

export interface Worker {
  readonly name: string
  readonly queue: string
  /** Of the job that it works on; "": it waits. */
  readonly job: string
  readonly sinceMs: number
  readonly done: number
}

function queuesOf(answer: Json): Queue[] {
  return objects(answer, 'queues')
    .map((one) => ({
      name: text(one, 'queue'),
      pending: number(one, 'pending'),
      accepted: number(one, 'accepted'),
      working: number(one, 'working'),
      worked: number(one, 'worked'),
      failed: number(one, 'failed'),
      workers: number(one, 'workers'),
      put: number(one, 'put_total'),
      done: number(one, 'worked_total') + number(one, 'failed_total'),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

function jobOf(one: Json, nowMs: number): Job {
  return {
    id: text(one, 'id'),
    queue: text(one, 'queue'),
    status: text(one, 'status'),
    attempts: number(one, 'attempts'),
    attemptsMax: number(one, 'attempts_max'),
    putMs: time(one, 'put_at'),
    changedMs: time(one, 'changed_at'),
    startsMs: one['status'] === 'accepted' && number(one, 'ends_in_ms') > 0 ? nowMs + number(one, 'ends_in_ms') : 0,
    user: text(one, 'user'),
    worker: text(one, 'worker'),
    error: text(one, 'error'),
    times: text(one, 'times'),
    zone: `UTC${text(one, 'utc_offset')}`,
  }
}

const JOBS_MAX = 100

/** A job's state, and since when it has it. */
export function stateOf(job: Job, nowMs: number): string {
  if (job.times !== '') {
    return `scheduled at ${job.times} ${job.zone}`
  }
  if (job.startsMs > 0) {
    return `delayed until ${dayClock(job.startsMs)}, submitted ${age(nowMs - job.putMs)} ago`
  }
  const since = age(nowMs - job.changedMs)
  const hasEnded = job.status === 'worked' || job.status === 'failed'
  return `${hasEnded ? `${job.status === 'worked' ? 'finished' : 'failed'} ${since} ago` : `${job.status} for ${since}`}, submitted ${age(nowMs - job.putMs)} ago`
}

/** The slices answer in any order. With the oldest failure first, a new one moves no row. */
export function byFailure(a: Job, b: Job): number {
  return a.changedMs - b.changedMs || (a.id < b.id ? -1 : 1)
}

/** The owner and the app whose schedules the queue has; null: it is another queue. */
export function appOfQueue(queue: string): { owner: string; name: string } | null {
  const [, owner, name] = /^flylight\.cron\.([^.]+)\.(.+)$/.exec(queue) ?? []
  return owner === undefined || name === undefined ? null : { owner, name }
}

function workersOf(answer: Json): Worker[] {
  return objects(answer, 'workers').map((one) => ({
    name: text(one, 'name'),
    queue: text(one, 'queue'),
    job: text(one, 'job'),
    sinceMs: time(one, 'job_since') || time(one, 'asked_at'),
    done: number(one, 'done'),
  }))
}

export interface Work {
  readonly queues: readonly Queue[]
  readonly failed: readonly Job[]
  /** The queue's other jobs, in the order in which they run. */
  readonly others: readonly Job[]
  readonly workers: readonly Worker[]
  readonly absent: readonly string[]
}

/** `queue` is "" for the failed jobs of all queues. A list begins with the waiting jobs, so the failed ones need their own. */
export async function readWork(queue: string): Promise<Work> {
  const path = `/v1/jobs?limit=${JOBS_MAX}${queue && `&queue=${encodeURIComponent(queue)}`}`
  const answers = await Promise.all([ask('GET', '/v1/work'), ask('GET', `${path}&status=failed`), queue === '' ? {} : ask('GET', path), ask('GET', '/v1/workers')])
  const jobsOf = (answer: Json): Job[] => objects(answer, 'jobs').map((one) => jobOf(one, Date.now()))
  return {
    queues: queuesOf(answers[0]),
    failed: jobsOf(answers[1]).sort(byFailure),
    others: jobsOf(answers[2]).filter((job) => job.status !== 'failed'),
    workers: workersOf(answers[3]),
    absent: absentOf(...answers),
  }
}

export async function retryJob(id: string): Promise<void> {
  await ask('POST', `/v1/work/${encodeURIComponent(id)}/retry`)
}

export async function cancelJob(id: string): Promise<void> {
  await ask('DELETE', `/v1/work/${encodeURIComponent(id)}`)
}

/** How a queue was, each time it was asked for. */
export interface Moment {
  readonly timeMs: number
  readonly open: number
  readonly done: number
}

export const MOMENTS_MAX = 150

/** With one moment more; the oldest go. */
export function remember(before: readonly Moment[], queue: Queue, timeMs: number): Moment[] {
  const now = { timeMs, open: queue.pending + queue.accepted + queue.working, done: queue.done }
  return [...before, now].slice(-MOMENTS_MAX)
}

/** Jobs done a second, over the last ten seconds; null: not known yet. */
export function rate(moments: readonly Moment[]): number | null {
  const last = moments.at(-1)
  const first = last === undefined ? undefined : moments.find((one) => last.timeMs - one.timeMs <= 10_000)
  if (last === undefined || first === undefined || last.timeMs === first.timeMs) {
    return null
  }
  return Math.max(0, last.done - first.done) / ((last.timeMs - first.timeMs) / 1000)
}
