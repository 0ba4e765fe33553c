/*
 * early - takes over what public/early.js has asked for, each thing once. A page without it asks itself.
 */
interface Early {
  /** The path of the session's cookie. */
  readonly prefix: string
  readonly socket: WebSocket
  /** What it has said so far. */
  readonly heard: readonly unknown[]
  /** By path. */
  readonly answers: Map<string, Promise<Response>>
}
declare global {
  interface Window {
    early?: Early
  }
}

/** The address of a path of the API. The browser sends the session's cookie to no other. */
export function apiUrl(path: string): string {
  return (window.early?.prefix ?? '') + path
}

/** The live socket; the caller listens to it from now on. */
export function takeSocket(): Pick<Early, 'socket' | 'heard'> | undefined {
  const { early } = window
  if (early === undefined || taken) {
    return undefined
  }
  taken = true
  return early
}
let taken = false

/** The answer to GET `path`. */
export function takeAnswer(path: string): Promise<Response> | undefined {
  const answers = window.early?.answers
  const answer = answers?.get(path)
  answers?.delete(path)
  return answer
}

/** After a sign-in, the remaining answers belong to the previous session, or refuse a browser that had none. */
export function dropAnswers(): void {
  window.early?.answers.clear()
}
