/*
 * session - signing in and out. The token goes to the server in a body, and the server answers with a
 * cookie that no script can read, and that outlives the dash. Until one signs out or leaves the page the
 * token is held in memory, never stored: where another dash answers now, the page signs in by itself.
 * The cookie of a login also outlives the browser, and the page renews it while somebody can see the page.
 * All tabs of a browser have one cookie, so each tells the others when it signs in or out.
 */
import { fleet, live } from './live.svelte'
import { ApiError, ask, number, reasonOf, signIn, signOut, text, time, useCode } from './api'
import { keep } from './kept'
import { poll } from './poll'
import { forgetUser } from './signout'

const CHECK_MS = 60_000
const RETRY_MS = 5000

/** When the login ends unless it is used; 0: this session is not renewed. */
export const login = $state({ expiresMs: 0 })
/** The token that was entered on this page. */
let entered = ''

/** "again": by itself, as who it was. */
type Told = 'in' | 'again' | 'out'
const tabs = new BroadcastChannel('session')
tabs.onmessage = ({ data }: MessageEvent<Told>) => {
  if (data === 'out') {
    forget() // else this tab would sign all of them in again
  } else if (live.link === 'signedout') {
    live.restart()
  } else if (data === 'in') {
    window.location.reload() // what it shows, and knows, is of who was signed in before
  }
}

/** The answer to signing out takes the browser's cookie away: also that of who signed in meanwhile. */
let leaving: Promise<unknown> = Promise.resolve()

function forget(): void {
  forgetUser()
  entered = ''
  login.expiresMs = 0
  fleet.renewBy(null)
}

/** False: the server answered 401. */
async function accepted(request: Promise<unknown>): Promise<boolean> {
  try {
    await request
    return true
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) {
      return false
    }
    throw error
  }
}

/** A socket ends with the token that opened it, but some tab may have renewed the cookie since. */
async function resume(): Promise<boolean> {
  if (login.expiresMs !== 0 && (await accepted(ask('GET', '/v1/session')))) {
    return true
  }
  if (entered === '' || !(await accepted(signIn(entered, true)))) {
    return false
  }
  tabs.postMessage('again')
  return true
}

/** Renews the login until the returned function is called. The server says when, because the browser's clock may be wrong. */
export function keepSignedIn(): () => void {
  let over = false
  async function check(renew: boolean): Promise<number> {
    const session = await (renew ? ask('POST', '/v1/session/renew') : ask('GET', '/v1/session'))
    if (over) {
      return CHECK_MS
    }
    login.expiresMs = 'renew_in_s' in session ? time(session, 'expires') : 0
    if (login.expiresMs === 0) {
      stop()
      return CHECK_MS
    }
    keep('who', `${text(session, 'subject')} ${login.expiresMs}`)
    fleet.renewBy(resume)
    const dueMs = 1000 * number(session, 'renew_in_s')
    return dueMs === 0 && !renew ? check(true) : Math.min(dueMs || RETRY_MS, CHECK_MS)
  }
  const stop = poll(() => check(false).catch(() => RETRY_MS))
  return () => {
    over = true
    stop()
  }
}

export async function enter(token: string): Promise<void> {
  await leaving
  const { scopes } = await signIn(token, true)
  if (!scopes.includes('read')) {
    await signOut()
    throw new ApiError(403, 'SCOPE_MISSING', 'This token lacks the scope "read", which the dashboard requires.', 'Use the command below to create an invite with that scope.', false, 0)
  }
  entered = token
  fleet.renewBy(resume)
  live.restart()
  tabs.postMessage('in')
}

/** Why the code in the address did not sign the browser in, and the invite or device code that the address had. */
export const link = $state({ error: '', invite: '' })

/**
 * Signs in with the single-use code that `flyrpc dash --open` puts into the address, if there is one. An invite or
 * a device code waits on the sign-in page instead: a chat's preview of the link must not use it up, and it must not
 * replace a session unasked.
 */
export async function enterByCode(): Promise<void> {
  const [, kind, code] = /^#(code|invite|device)=(.*)$/.exec(window.location.hash) ?? []
  if (code !== undefined) {
    window.history.replaceState(null, '', window.location.pathname + window.location.search)
    if (kind !== 'code') {
      link.invite = code
      return
    }
    try {
      await signIn(await useCode(code))
      tabs.postMessage('in')
      window.location.reload() // what the page has requested so far was for the previous session
    } catch (thrown) {
      link.error = reasonOf(thrown)
    }
  }
}

/** The server then closes the socket, and the page asks for a token. */
export async function leave(): Promise<void> {
  forget()
  tabs.postMessage('out')
  const left = signOut()
  leaving = left.catch(() => null)
  await left
}
