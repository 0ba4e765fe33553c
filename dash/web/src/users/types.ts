/*
 * types - the answers of GET /v1/users and GET /v1/teams. Pure.
 */
export interface Grant {
  readonly id: string
  readonly scope: string
  readonly expires_at: string | null
}

export interface User {
  readonly name: string
  readonly apps: readonly string[]
  readonly shared_apps: readonly string[]
  readonly tokens: readonly Grant[]
  readonly invites: readonly Grant[]
  readonly revoked_at: string | null
}

export interface Team {
  readonly name: string
  readonly machines: number
  readonly members: readonly string[]
}

export function isRemoved(user: User): boolean {
  return user.revoked_at !== null && user.tokens.length + user.invites.length === 0
}
