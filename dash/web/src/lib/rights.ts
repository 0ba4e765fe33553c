/*
 * rights - why a token may not do something, in words. The cluster enforces the same rules. Pure.
 */
import type { Who } from '../core/types'

export const SCOPES = {
  launch: ['launch'],
  run: ['run', 'read'],
  change: ['launch', 'run', 'read', 'destroy'],
  deploy: ['launch', 'run', 'read', 'destroy', 'exec'],
  exec: ['exec', 'read'],
  destroy: ['destroy', 'read'],
  share: ['run', 'read'],
  admin: ['admin'],
} as const

export type Right = keyof typeof SCOPES

/** Empty: the user may extend an allocation of this owner. */
export function extendDenial(who: Who | null, owner: string): string {
  return who !== null && who.subject !== owner && !who.scopes.includes('admin') ? `Only its owner, ${owner}, and admins can extend it.` : denial(who, 'launch')
}

/** Empty: the user may. */
export function denial(who: Who | null, right: Right, app?: { readonly owner: string; readonly collaborators: readonly string[] }): string {
  if (who === null) {
    return 'You are not signed in.'
  }
  if (app !== undefined && app.owner !== who.subject && !who.scopes.includes('admin')) {
    if (right === 'destroy' || right === 'share') {
      return `Only the owner, ${app.owner}, and admins can ${right} this app.`
    }
    if (!app.collaborators.includes(who.subject)) {
      return `This app belongs to ${app.owner}, and you are not a collaborator.`
    }
  }
  const missing = SCOPES[right].filter((scope) => !who.scopes.includes(scope))
  return missing.length === 0 ? '' : `Your token lacks the scope${missing.length > 1 ? 's' : ''} "${missing.join('", "')}".`
}
