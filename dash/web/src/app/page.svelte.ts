/*
 * page - the state that the parts of an app's page share: the app, its settings, and the change in progress.
 */
import { ask, reasonOf, type Json } from '../lib/api'
import { causeOf, changeApp, failureOf, type AppChange } from '../lib/change'
import { appOf, type App } from '../lib/apps'
import { apps } from '../lib/apps.svelte'
import { live } from '../lib/live.svelte'
import { Resource } from '../lib/resource.svelte'
import { denial, type Right } from '../lib/rights'
import { DATABASE_KINDS, type DatabaseFacts } from './databases'
import { forgetDeployedEdits } from './editor.svelte'
import { lastFailure } from './releases'
import type { AppEvent, Config, Detail } from './types'

const CALM_MS = 2000
const BUSY_MS = 500

export class Page {
  readonly name: string
  /** Of the app's routes. */
  readonly path: string
  readonly status = new Resource<Detail & Json>(() => `${this.path}?all=true`)
  readonly config = new Resource<Config>(() => (this.denied('run') === '' ? `${this.path}/config` : ''))
  #parsed: { detail: Json; app: App } | null = null

  /** What this page is changing, in words. Empty: nothing. */
  doing = $state('')
  progress = $state.raw<AppChange | null>(null)
  failed = $state('')
  /** The page need not say what the last change has changed. */
  quiet = $state(false)
  /** Words the outcome of the last change, given the live release. Null: the change's summary says enough. */
  describe = $state.raw<((release: number) => string) | null>(null)
  #recorded = $state.raw<{ error: string; event: AppEvent } | null>(null)

  constructor(name: string) {
    this.name = name
    this.path = `/v1/apps/${name}`
  }

  /** These two are no $derived, because a change reads them after the user has left the page. */
  get detail(): (Detail & Json) | null {
    return this.status.status === 404 ? null : this.status.value
  }

  get app(): App | null {
    const { detail } = this
    if (detail !== this.#parsed?.detail) {
      this.#parsed = detail === null ? null : { detail, app: appOf(detail) }
    }
    return this.#parsed?.app ?? null
  }

  /** Null: the app is no database from `flyrpc databases add`. */
  get database(): DatabaseFacts | null {
    const kind = this.detail?.database_kind
    return kind ? DATABASE_KINDS[kind] : null
  }

  /** The history's entry for `failed`, if a release has failed. */
  get failedEvent(): AppEvent | null {
    return this.#recorded?.error === this.failed ? this.#recorded.event : null
  }

  watch(): () => void {
    return this.status.watch(() => (this.doing !== '' || this.detail?.rollout ? BUSY_MS : CALM_MS))
  }

  /** Why the token may not do this. Empty: it may. */
  denied(right: Right): string {
    return this.app === null ? 'The app is not loaded.' : denial(live.who, right, this.app)
  }

  /** The same, or that another change must end first. */
  blocked(right: Right): string {
    return this.denied(right) || (this.doing !== '' || this.detail?.rollout ? 'Another change of this app is in progress.' : '')
  }

  /** Sends a request that is complete with its response. Returns the error, or "". */
  async send(method: string, path: string, body?: Json): Promise<string> {
    return ask(method, path, body).then(() => '', reasonOf)
  }

  /**
   * Starts a change, and returns once it has ended or its rollout has begun. Returns the error until then, or "".
   * The page shows what happens later.
   */
  change(doing: string, method: 'POST' | 'DELETE', path: string, body?: Json): Promise<string> {
    const revision = this.detail?.revision
    const earlier = lastFailure(this.detail?.history ?? [])
    this.quiet = false
    this.describe = null
    this.doing = doing
    this.failed = ''
    this.progress = null
    return new Promise((resolve) => {
      let accepted = false
      const told = (progress: AppChange): void => {
        this.progress = progress
        if (!progress.ended && this.detail?.revision !== revision) {
          accepted = true
          resolve('')
        }
      }
      void changeApp(method, path, body, told)
        .then(failureOf, reasonOf)
        .then(async (error) => {
          await Promise.all([this.status.refresh(), apps.refresh(), forgetDeployedEdits(this.name)])
          const event = lastFailure(this.detail?.history ?? [])
          this.#recorded = error !== '' && event !== null && event.time !== earlier?.time ? { error, event } : null
          this.doing = ''
          this.failed = accepted ? error : ''
          resolve(error)
        })
    })
  }

  /** Of the last change's failure. */
  get cause(): string {
    return causeOf(this.progress)
  }

  /** For a button without a dialog: the page shows any error. */
  async run(doing: string, method: 'POST' | 'DELETE', path: string, body?: Json): Promise<void> {
    const error = await this.change(doing, method, path, body)
    this.failed ||= error
  }
}
