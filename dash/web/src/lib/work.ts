/*
 * work - queues of jobs: what the dash tells of them, and how fast they go. All but the questions is pure.
 */
import { ask, isObject, number, text, time, type Json } from './api'
import { age } from './format'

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
  readonly user: string
  readonly worker: string
  readonly error: string
  /** Of a plan, which puts jobs at these times; "": it is a job. */
  readonly times: string
}

export interface Worker {
  readonly name: string
  readonly queue: string
  /** Of the job that it works on; "": it waits. */
  readonly job: string
  readonly sinceMs: number
  readonly done: number
}

function list(answer: Json, name: string): Json[] {
  const all = answer[name]
  return Array.isArray(all) ? all.filter(isObject) : []
}

export async function queues(): Promise<Queue[]> {
  return list(await ask('GET', '/v1/work'), 'queues')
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

function jobOf(one: Json): Job {
  return {
    id: text(one, 'id'),
    queue: text(one, 'queue'),
    status: text(one, 'status'),
    attempts: number(one, 'attempts'),
    attemptsMax: number(one, 'attempts_max'),
    putMs: time(one, 'put_at'),
    changedMs: time(one, 'changed_at'),
    user: text(one, 'user'),
    worker: text(one, 'worker'),
    error: text(one, 'error'),
    times: text(one, 'times'),
  }
}

export const JOBS_MAX = 100

/** A job's state, and since when it has it. */
export function stateOf(job: Job, nowMs: number): string {
  if (job.times !== '') {
    return `scheduled at ${job.times} UTC`
  }
  const since = age(nowMs - job.changedMs)
  const hasEnded = job.status === 'worked' || job.status === 'failed'
  return `${hasEnded ? `${job.status === 'worked' ? 'finished' : 'failed'} ${since} ago` : `${job.status} for ${since}`}, submitted ${age(nowMs - job.putMs)} ago`
}

/** Of one queue; "": of all, only those that failed. */
export async function jobs(queue: string): Promise<Job[]> {
  const about = queue === '' ? 'status=failed' : `queue=${encodeURIComponent(queue)}`
  return list(await ask('GET', `/v1/jobs?limit=${JOBS_MAX}&${about}`), 'jobs').map(jobOf)
}

export async function workers(): Promise<Worker[]> {
  return list(await ask('GET', '/v1/workers'), 'workers').map((one) => ({
    name: text(one, 'name'),
    queue: text(one, 'queue'),
    job: text(one, 'job'),
    sinceMs: time(one, 'job_since') || time(one, 'asked_at'),
    done: number(one, 'done'),
  }))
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
