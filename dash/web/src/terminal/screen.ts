/*
 * screen - xterm.js, connected to a shell in a VM. This is a chunk of its own, which loads when a terminal opens.
 */
import { FitAddon } from '@xterm/addon-fit'
import { Terminal, type ITheme } from '@xterm/xterm'
import '@xterm/xterm/css/xterm.css'
import './adopted-style'
import { apiUrl } from '../core/early'
import { Shell, type Ending } from './shell'

const CELLS_MAX = 1000
/** A narrower screen is a passing state of the window, and fitting it would push the output out of view. */
const WIDTH_MIN_PX = 120

export interface Screen {
  /** As if the user had typed it. */
  type: (keys: string) => void
  readAloud: (on: boolean) => void
  /** Ends the shell, and removes the screen. */
  close: () => void
}

function token(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim()
}

function colours(): ITheme {
  return { background: token('--card'), foreground: token('--text'), cursor: token('--text'), cursorAccent: token('--card'), selectionBackground: token('--edge') }
}

/** Whether the browser gets the key instead of the shell: to leave, to copy a selection, or to paste. */
function isForBrowser(event: KeyboardEvent, terminal: Terminal): boolean {
  const control = event.ctrlKey && !event.altKey
  return (event.key === 'Tab' && event.shiftKey) || (control && event.key === 'v') || (control && event.key === 'c' && terminal.hasSelection())
}

function createTerminal(parent: HTMLElement, label: string): Terminal {
  Terminal.strings.promptLabel = label
  const terminal = new Terminal({
    fontFamily: token('--mono'),
    fontSize: 13,
    scrollback: 5000,
    minimumContrastRatio: 4.5,
    theme: colours(),
    linkHandler: { activate: () => undefined }, // a program's output stays text
  })
  terminal.open(parent)
  return terminal
}

export function openScreen(parent: HTMLElement, vm: string, label: string, started: () => void, ended: (ending: Ending) => void): Screen {
  const terminal = createTerminal(parent, label)
  const fitter = new FitAddon()
  const cells = (): [number, number] => [Math.min(terminal.rows, CELLS_MAX), Math.min(terminal.cols, CELLS_MAX)]
  terminal.loadAddon(fitter)
  fitter.fit()

  const [rows, columns] = cells()
  const socket = new WebSocket(`${location.origin.replace(/^http/, 'ws')}${apiUrl('/v1/vms')}/${encodeURIComponent(vm)}/terminal?rows=${rows}&columns=${columns}`)
  const shell = new Shell({
    send: (message) => (socket.readyState === WebSocket.OPEN ? socket.send(message) : undefined),
    show: (output, shown) => terminal.write(output, shown),
    started,
  })
  socket.binaryType = 'arraybuffer'
  socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => shell.receive(data)
  socket.onclose = ({ code, reason }) => {
    terminal.options.disableStdin = true
    terminal.write('\x1b[?25l') // hides the cursor
    ended(shell.closed(code, reason))
  }

  terminal.onData((text) => shell.type(new TextEncoder().encode(text)))
  terminal.onBinary((text) => shell.type(Uint8Array.from(text, (one) => one.charCodeAt(0))))
  terminal.onResize(() => shell.resize(...cells()))
  terminal.attachCustomKeyEventHandler((event) => socket.readyState !== WebSocket.CLOSED && !isForBrowser(event, terminal))

  const listeners = new AbortController()
  const observer = new ResizeObserver(() => (parent.clientWidth < WIDTH_MIN_PX ? undefined : fitter.fit()))
  observer.observe(parent)
  window.addEventListener('flylight:theme', () => (terminal.options.theme = colours()), listeners)
  window.addEventListener('pagehide', () => socket.close(), listeners) // the browser may keep the page for its Back button
  // The browser would copy the selection again instead of interrupting the program.
  parent.addEventListener('copy', () => terminal.clearSelection(), listeners)
  terminal.focus()
  parent.scrollIntoView({ block: 'nearest' })

  return {
    type(keys) {
      terminal.input(keys)
      terminal.focus()
    },
    readAloud(on) {
      terminal.options.screenReaderMode = on
    },
    close() {
      socket.onmessage = socket.onclose = null
      socket.close()
      listeners.abort()
      observer.disconnect()
      terminal.dispose()
    },
  }
}
