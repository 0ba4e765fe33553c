/*
 * shell - the client's side of a terminal's WebSocket, as docs/reference/HTTP.md describes it. Pure.
 */
const INPUT_WINDOW = 64 * 1024
/** Output is confirmed in steps of this size, well within the server's window. */
const CONFIRM_BYTES = 32 * 1024
const SIGNED_OUT = 4401

export interface Ending {
  readonly failed: boolean
  readonly text: string
}

export interface ShellPorts {
  send: (message: string | Uint8Array<ArrayBuffer>) => void
  /** Calls `shown` once the screen has processed the output. */
  show: (output: Uint8Array, shown: () => void) => void
  started: () => void
}

type Message = { t: 'started' } | { t: 'taken'; bytes: number } | { t: 'exit'; code: number } | { t: 'error'; message: string; hint: string }

export class Shell {
  readonly #ports: ShellPorts
  #started = false
  #ending: Ending | null = null
  #waiting: Uint8Array<ArrayBuffer>[] = []
  #room = INPUT_WINDOW
  #shown = 0
  #size: string | null = null

  constructor(ports: ShellPorts) {
    this.#ports = ports
  }

  type(input: Uint8Array<ArrayBuffer>): void {
    this.#waiting.push(input)
    this.#flush()
  }

  resize(rows: number, columns: number): void {
    this.#size = JSON.stringify({ t: 'size', rows, columns })
    this.#flush()
  }

  receive(data: string | ArrayBuffer): void {
    if (typeof data !== 'string') {
      this.#ports.show(new Uint8Array(data), () => this.#confirm(data.byteLength))
      return
    }
    const message = JSON.parse(data) as Message
    switch (message.t) {
      case 'started':
        this.#started = true
        this.#ports.started()
        break
      case 'taken':
        this.#room += message.bytes
        break
      case 'exit':
        this.#ending = { failed: message.code !== 0, text: `The shell exited with code ${message.code}.` }
        break
      case 'error':
        this.#ending = { failed: true, text: `The terminal ${this.#started ? 'has ended' : 'did not open'}: ${[message.message, message.hint].filter((one) => one !== '').join('. ')}.` }
        break
    }
    this.#flush()
  }

  /** The WebSocket has closed. Without the server's word, the exit code is unknown. */
  closed(code: number, reason: string): Ending {
    const cause = reason !== '' ? reason : code === SIGNED_OUT ? 'you are signed out' : ''
    const unexplained = this.#started ? 'The connection was lost, which ends the shell.' : 'The terminal did not open: the dashboard is unreachable, or has refused the connection.'
    return (this.#ending ??= { failed: true, text: cause === '' ? unexplained : `The terminal has ended: ${cause}.` })
  }

  #confirm(bytes: number): void {
    this.#shown += bytes
    if (this.#shown >= CONFIRM_BYTES && this.#ending === null) {
      this.#ports.send(JSON.stringify({ t: 'shown', bytes: this.#shown }))
      this.#shown = 0
    }
  }

  #flush(): void {
    if (!this.#started || this.#ending !== null) {
      return
    }
    if (this.#size !== null) {
      this.#ports.send(this.#size)
      this.#size = null
    }
    for (let next = this.#waiting[0]; next !== undefined && this.#room > 0; next = this.#waiting[0]) {
      const part = next.subarray(0, this.#room)
      this.#waiting.splice(0, 1, ...(part.length < next.length ? [next.subarray(part.length)] : []))
      this.#room -= part.length
      this.#ports.send(part)
    }
  }
}
