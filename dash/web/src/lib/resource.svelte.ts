/*
 * resource - the latest answer of a GET route. After a failure it keeps the answer that it has, and says why.
 */
import { ApiError, get, reasonOf } from './api'
import { poll } from './poll'

export class Resource<T> {
  value = $state.raw<T | null>(null)
  /** Why the value is missing or out of date. Empty: it is current. */
  error = $state('')
  /** The HTTP status of that failure. */
  status = $state(0)

  readonly #path: () => string
  #sent = 0
  #shown = 0

  /** An empty path requests nothing. */
  constructor(path: () => string) {
    this.#path = path
  }

  async refresh(): Promise<void> {
    const path = this.#path()
    if (path === '') {
      return
    }
    const request = ++this.#sent
    const answer = await get<T>(path).then(
      (value) => ({ value }),
      (thrown: unknown) => ({ thrown }),
    )
    if (request < this.#shown) {
      return // a later request has finished first
    }
    this.#shown = request
    this.error = 'thrown' in answer ? reasonOf(answer.thrown) : ''
    this.status = 'thrown' in answer && answer.thrown instanceof ApiError ? answer.thrown.status : 0
    if ('value' in answer) {
      this.value = answer.value
    }
  }

  /** Keeps the value current until the returned function is called. */
  watch(everyMs: number | (() => number)): () => void {
    return poll(async () => {
      await this.refresh()
      return typeof everyMs === 'number' ? everyMs : everyMs()
    })
  }
}
