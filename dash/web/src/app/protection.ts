/*
 * protection - what the protection dialog sends, and what that change restarts. Pure.
 */
import type { Detail } from './types'

export type Mode = 'off' | 'intervals' | 'sync'

export interface Choice {
  mode: Mode
  takeoverS: number
  failoverS: number
}

/** The cluster's defaults. The dialog only shows them, and sends a time that the user has changed. */
const TAKEOVER_S = 3
const FAILOVER_S = 15

export function choiceOf(protection: Detail['protection']): Choice {
  const mode = protection === null ? 'off' : protection.sync === true ? 'sync' : 'intervals'
  return { mode, takeoverS: protection?.takeover_s ?? TAKEOVER_S, failoverS: protection?.failover_s ?? FAILOVER_S }
}

/** The body of POST /v1/apps/{name}/protection. It has only what changes. */
export function requestOf(before: Choice, { mode, takeoverS, failoverS }: Choice): Record<string, unknown> {
  if (mode === 'off') {
    return { enabled: false }
  }
  return {
    enabled: true,
    ...(mode === 'sync' || before.mode === 'sync' ? { sync: mode === 'sync' } : {}),
    ...(mode === 'sync' && takeoverS !== before.takeoverS ? { takeover_s: takeoverS } : {}),
    ...(failoverS === before.failoverS ? {} : { failover_s: failoverS }),
  }
}

/** `stateful` names the running processes with volumes, and the app's databases. `paused`: a standby may be missing. */
export function restartText(from: Mode, to: Mode, paused: boolean, stateful: readonly string[]): string {
  const keepsStandbys = from === to || (from === 'sync' && to === 'intervals')
  if (stateful.length === 0 || (keepsStandbys && !paused)) {
    return 'Nothing restarts.'
  }
  const [verb, has] = stateful.length === 1 ? ['restarts', 'it has'] : ['restart', 'they have']
  return `${new Intl.ListFormat('en').format(stateful)} ${verb} once${keepsStandbys || to === 'intervals' ? `, unless ${has} a standby already` : ''}.`
}
