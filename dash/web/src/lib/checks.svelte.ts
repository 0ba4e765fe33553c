/*
 * checks - the result of `flyrpc doctor`, which an edge runs with the user's token.
 */
import type { Finding } from './findings'
import { Resource } from './resource.svelte'

const FIRST_MS = 150
const RUNNING_MS = 1000
const CALM_MS = 15_000

const result = new Resource<{ time: string | null; findings: Finding[] | null; error: string | null; running: boolean }>(() => '/v1/checks')

export const checks = {
  /** null: no result has arrived yet. A failure to check is a finding too. */
  get findings(): readonly Finding[] | null {
    if (result.status === 401) {
      return null // the sign-in page deals with that
    }
    const error = result.error || result.value?.error
    if (!error) {
      return result.value?.findings ?? null
    }
    return [{ code: null, about: 'checks', level: 'problem', harm: 'degraded', subject: null, action: null, summary: `the checks could not run: ${error}`, mend: 'flyrpc doctor' }]
  },
  refresh: () => result.refresh(),
  /** Keeps the result current until the returned function is called. It asks more often while something is wrong. */
  watch: (): (() => void) =>
    result.watch(() => {
      const { findings } = checks
      return result.status === 401 ? RUNNING_MS : findings === null ? FIRST_MS : result.value?.running ? RUNNING_MS : findings.some((one) => one.level === 'problem') ? CALM_MS / 3 : CALM_MS
    }),
}
