/*
 * apps - the list from GET /v1/apps. The live stream has no app records, so pages that show apps poll the list.
 */
import { ask } from './api'
import { appsOf, replicasByName, type App } from './apps'
import { live } from './live.svelte'
import { poll } from './poll'
import { vms } from './vms.svelte'

const POLL_MS = 2000
const CHANGE_SCOPES = ['launch', 'run', 'read', 'destroy']

class Apps {
  all = $state.raw<readonly App[]>([])
  loaded = $state(false)
  /** Why the list is missing or out of date. Empty: it is current. */
  error = $state('')
  readonly replicas = $derived(replicasByName(vms.all))

  #sent = 0
  #shown = 0

  async refresh(): Promise<void> {
    if (!live.has('read')) {
      return
    }
    const request = ++this.#sent
    const answer = await ask('GET', '/v1/apps').catch((thrown: unknown) => (thrown instanceof Error ? thrown.message : String(thrown)))
    if (request < this.#shown) {
      return // a later request has finished first
    }
    this.#shown = request
    this.error = typeof answer === 'string' ? answer : ''
    if (typeof answer !== 'string') {
      this.all = appsOf(answer)
      this.loaded = true
    }
  }

  /** Keeps the list current until the returned function is called. */
  watch(): () => void {
    return poll(async () => {
      await this.refresh()
      return POLL_MS
    })
  }

  /** Whether the user is the app's owner, one of its collaborators or an admin. */
  mayUse(app: App): boolean {
    const subject = live.who?.subject ?? ''
    return live.has('run') && (live.has('admin') || app.owner === subject || app.collaborators.includes(subject))
  }

  mayChange(app: App): boolean {
    return this.mayUse(app) && CHANGE_SCOPES.every((scope) => live.has(scope))
  }
}

export const apps = new Apps()
