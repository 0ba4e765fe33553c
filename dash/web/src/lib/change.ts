/*
 * change - starts a change of an app, and follows it to its end.
 */
import { ApiError, ask, isLost, isObject, number, reasonOf, text, upload, type Json } from './api'
import { plain, type Notice } from './progress'

/** A change of an app that takes its time. */
export interface AppChange {
  readonly ended: boolean
  /** As of flyrpc; 0: it went well. */
  readonly code: number
  /** The newest ones. */
  readonly notices: readonly Notice[]
  readonly result: Readonly<Record<string, unknown>>
  /** Why it failed, and what to do; "": it did not. */
  readonly error: string
}

const CHANGE_MS = 300
const RETRY_MS = 1000
const PATIENCE_MS = 600_000

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

/** The change goes on in the cluster, so a request that fails says nothing about it. */
async function progressOf(change: string): Promise<Json> {
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    try {
      return await ask('GET', `/v1/changes/${change}`)
    } catch (thrown) {
      const passes = isLost(thrown) || (thrown instanceof ApiError && thrown.retryable)
      if (!passes || waitedMs >= PATIENCE_MS) {
        throw new Error(`The outcome is unknown: the page could not follow the change. ${reasonOf(thrown)}`, { cause: thrown })
      }
    }
    await pause(RETRY_MS)
  }
}

/** Why a change that has ended failed. Empty: it succeeded. */
export function failureOf(end: AppChange): string {
  return end.code === 0 ? '' : plain(end.error || (end.notices.at(-1)?.text ?? 'The operation failed.'))
}

/** The failure's cause for programs, such as NEEDS_DOWNTIME. Empty: it has none. */
export function causeOf(end: AppChange | null): string {
  const error = end?.result['error']
  return isObject(error) ? text(error, 'cause') : ''
}

interface Extras {
  /** The source of a deploy. */
  readonly archive?: Blob | undefined
  readonly sent?: (fraction: number) => void
  /** Cancels the change, and then `changeApp` throws. */
  readonly signal?: AbortSignal | undefined
}

/** Begins it, and tells how it goes until it has ended. */
export async function changeApp(
  method: 'POST' | 'PUT' | 'DELETE',
  path: string,
  body: Record<string, unknown> | undefined,
  told: (now: AppChange) => void,
  { archive, sent = () => undefined, signal }: Extras = {},
): Promise<AppChange> {
  const { change } = await ask(method, path, archive === undefined ? body : { ...body, archive_size: archive.size })
  const cancel = (): void => void ask('DELETE', `/v1/changes/${String(change)}`).catch(() => undefined) // it may have ended
  if (signal?.aborted) {
    cancel()
  }
  signal?.throwIfAborted()
  signal?.addEventListener('abort', cancel)
  if (archive !== undefined) {
    await upload(`/v1/changes/${String(change)}/archive`, archive, sent)
  }
  for (;;) {
    const answer = await progressOf(String(change))
    signal?.throwIfAborted()
    const result = isObject(answer['result']) ? answer['result'] : {}
    const error = isObject(result['error']) ? result['error'] : {}
    const now = {
      ended: answer['ended'] === true,
      code: number(answer, 'exit_code'),
      notices: (Array.isArray(answer['notices']) ? answer['notices'] : []) as Notice[],
      result,
      error: [text(error, 'message'), text(error, 'hint')].filter((one) => one !== '').join('. '),
    }
    told(now)
    if (now.ended) {
      return now
    }
    await pause(CHANGE_MS)
  }
}
