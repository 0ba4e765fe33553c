/*
 * jobs - starts backup jobs and follows them. The job that changes something outlives the view, and a reload.
 */
import { ApiError, ask, reasonOf, type Json } from '../lib/api'
import { keep, kept } from '../lib/kept'
import { resultsOf, type Notice } from '../lib/progress'
import type { Job, Result } from './types'

const POLL_MS = 400
/** For a node that does not answer. */
const TRIES_MAX = 75
const KEPT = 'backup-job'

async function request(method: string, path: string, body?: Json): Promise<Job> {
  return (await ask(method, `/v1/backups${path}`, body)) as unknown as Job
}

const pathOf = (job: Job): string => `/jobs/${job.id}?node=${job.node}&from_line=${job.next_line}`

/** Returns the job's result. Throws if the outcome is unknown. */
async function follow(first: Job, said: (notices: readonly Notice[]) => void): Promise<Result> {
  for (let job = first; ; ) {
    said(job.notices ?? [])
    if (job.result !== null) {
      return job.result
    }
    for (let tries = 1; ; tries++) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))
      try {
        job = await request('GET', pathOf(job))
        break
      } catch (thrown) {
        if (!(thrown instanceof ApiError && thrown.retryable) || tries === TRIES_MAX) {
          throw new Error(`The outcome is unknown, because the page lost contact with the job: ${reasonOf(thrown)}`, { cause: thrown })
        }
      }
    }
  }
}

/** Runs a job that changes nothing. Throws its error. */
export async function read(path: string, body: Json): Promise<{ result: Result; lines: string[] }> {
  const lines: string[] = []
  const result = await follow(await request('POST', path, body), (more) => lines.push(...resultsOf(more)))
  if (result.error !== undefined) {
    throw new Error(result.error.message)
  }
  return { result, lines }
}

interface Texts {
  /** While the job runs, and after its success. */
  readonly doing: string
  readonly done: string
  /** The app to link to after the success. */
  readonly app?: string
}

class Activity {
  /** Null: this browser has started no job. */
  texts = $state.raw<Texts | null>(null)
  running = $state(false)
  notices = $state.raw<readonly Notice[]>([])
  error = $state('')
  /** Counts the jobs that have ended. */
  ends = $state(0)
  #job: Job | null = null

  /** Throws if the job does not start. `ended` gives the job's error, or "". */
  async start(texts: Texts, method: string, path: string, body?: Json): Promise<{ ended: Promise<string> }> {
    return { ended: this.#watch(texts, await request(method, path, body)) }
  }

  /** Follows the job that was running when the page was last closed. */
  resume(): void {
    const stored = kept(KEPT)
    if (stored !== null && this.texts === null) {
      const { texts, job } = JSON.parse(stored) as { texts: Texts; job: Job }
      void this.#watch(texts, job)
    }
  }

  /** Returns the error, or "". */
  async cancel(): Promise<string> {
    return this.#job === null ? '' : request('DELETE', pathOf(this.#job)).then(() => '', reasonOf)
  }

  async #watch(texts: Texts, job: Job): Promise<string> {
    this.#job = job
    this.texts = texts
    this.running = true
    this.notices = []
    this.error = ''
    keep(KEPT, JSON.stringify({ texts, job: { ...job, lines: [], notices: [], next_line: 0 } }))
    this.error = await follow(job, (more) => (this.notices = [...this.notices, ...more])).then((result) => result.error?.message ?? '', reasonOf)
    keep(KEPT, null)
    this.running = false
    this.ends++
    return this.error
  }
}

export const activity = new Activity()
