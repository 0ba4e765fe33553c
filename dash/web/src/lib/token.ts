/*
 * token - what a pasted token says of itself (docs/internals/FORMATS.md, chapter 7), for its bearer to read.
 * Nothing is verified here: the server does that. Pure.
 */
export interface Claims {
  readonly subject: string
  readonly scopes: readonly string[]
  readonly expiresMs: number
}

const SIGNATURE_SIZE = 64

/** Null: it is no user token, or not the whole of one. */
export function readToken(token: string): Claims | null {
  const body = /^v4\.public\.([\w-]+)/.exec(token.trim())?.[1] ?? ''
  try {
    const bytes = Uint8Array.from(atob(body.replaceAll('-', '+').replaceAll('_', '/')), (one) => one.charCodeAt(0))
    const claims = JSON.parse(new TextDecoder().decode(bytes.slice(0, -SIGNATURE_SIZE))) as Record<string, unknown>
    const { sub, exp, scope } = claims
    if (typeof sub !== 'string' || typeof exp !== 'string' || typeof scope !== 'string' || Number.isNaN(Date.parse(exp))) {
      return null
    }
    return { subject: sub, scopes: scope.split(' '), expiresMs: Date.parse(exp) }
  } catch {
    return null
  }
}
