/*
 * session - signing in and out. The token goes to the server in a body, and the server answers with a
 * cookie that no script can read, and that outlives the dash. Until one signs out or leaves the page the
 * token is remembered in a closure, never stored: where another dash answers now, the page signs in by itself.
 * All tabs of a browser have one cookie, so each tells the others when it signs in or out.
 */
import { fleet, live } from './live.svelte'
import { ApiError, reasonOf, signIn, signOut, useCode } from './api'

/** "again": by itself, as who it was. */
type Told = 'in' | 'again' | 'out'
const tabs = new BroadcastChannel('session')
tabs.onmessage = ({ data }: MessageEvent<Told>) => {
  if (data === 'out') {
    fleet.renewBy(null) // else this tab would sign all of them in again
  } else if (live.link === 'signedout') {
    live.restart()
  } else if (data === 'in') {
    window.location.reload() // what it shows, and knows, is of who was signed in before
  }
}

/** The answer to signing out takes the browser's cookie away: also that of who signed in meanwhile. */
let leaving: Promise<unknown> = Promise.resolve()

export async function enter(token: string): Promise<void> {
  await leaving
  const { scopes } = await signIn(token)
  if (!scopes.includes('read')) {
    await signOut()
    throw new ApiError(403, 'SCOPE_MISSING', 'This token lacks the scope "read", which the dashboard requires.', 'Use the command below to create an invite with that scope.', false, 0)
  }
  fleet.renewBy(async () => {
    try {
      await signIn(token)
      tabs.postMessage('again')
      return true
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) {
        return false
      }
      throw error
    }
  })
  live.restart()
  tabs.postMessage('in')
}

/** Why the code in the address did not sign the browser in, and the invite that the address had. */
export const link = $state({ error: '', invite: '' })

/**
 * Signs in with the single-use code that `flyrpc dash --open` puts into the address, if there is one. An invite waits on
 * the sign-in page instead: a chat's preview of the link must not use it up, and it must not replace a session unasked.
 */
export async function enterByCode(): Promise<void> {
  const [, kind, code] = /^#(code|invite)=(.*)$/.exec(window.location.hash) ?? []
  if (code !== undefined) {
    window.history.replaceState(null, '', window.location.pathname + window.location.search)
    if (kind === 'invite') {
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
  fleet.renewBy(null)
  tabs.postMessage('out')
  const left = signOut()
  leaving = left.catch(() => null)
  await left
}
