/*
 * element - <code-editor>, a CodeMirror editor that behaves like a text area: it has a `value`, and sends `input` events.
 * In a shadow root CodeMirror uses a constructed style sheet, which the Content-Security-Policy allows.
 */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { yaml } from '@codemirror/lang-yaml'
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language'
import { lintGutter, setDiagnostics } from '@codemirror/lint'
import { unifiedMergeView } from '@codemirror/merge'
import { Compartment, EditorState } from '@codemirror/state'
import { EditorView, keymap, lineNumbers, placeholder } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import type { LineError } from '../app/source'

export interface Options {
  readonly path: string
  readonly text: string
  /** The editor marks what differs from this text. */
  readonly original: string | null
  readonly example: string
}

/** The cause of an error is often in the lines before it. */
const ERROR_MARGIN_PX = 80

const colours = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: 'var(--series-2)' },
  { tag: [tags.string, tags.special(tags.string)], color: 'var(--series-3)' },
  { tag: [tags.labelName, tags.typeName, tags.keyword], color: 'var(--series-1)' },
  { tag: [tags.comment, tags.meta], color: 'var(--soft)' },
])

const theme = EditorView.theme({
  '&': { maxHeight: '32rem' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.6' },
  '.cm-content': { minHeight: '11rem', padding: 'var(--s2) 0', caretColor: 'var(--text)' },
  '.cm-placeholder': { color: 'var(--soft)' },
  '&.cm-editor .cm-gutters': { border: '0', background: 'var(--card)', color: 'var(--soft)' },
  '&.cm-editor .cm-tooltip': { border: '1px solid var(--edge)', background: 'var(--raised)' },
  '&.cm-editor.cm-merge-b .cm-changedLine': { background: 'var(--ok-wash)' },
  '&.cm-editor.cm-merge-b .cm-changedText': { background: 'linear-gradient(var(--ok) 0 0) bottom / 100% 2px no-repeat' },
  '&.cm-editor.cm-merge-b .cm-deletedChunk': { background: 'var(--bad-wash)' },
  '&.cm-editor.cm-merge-b .cm-deletedChunk .cm-deletedText': { background: 'none', textDecoration: 'line-through' },
})

/** When Chromium itself replaces selected text, it copies that text's style into an attribute, which the policy refuses. */
const replaceSelection = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    const replaces = inputType === 'insertText' && data !== null && !view.state.selection.main.empty && !view.state.readOnly
    if (replaces) {
      view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true })
    }
    return replaces
  },
})

export class CodeEditor extends HTMLElement {
  readonly #root = this.attachShadow({ mode: 'open', delegatesFocus: true })
  readonly #lock = new Compartment()
  #view: EditorView | undefined

  open({ path, text, original, example }: Options): void {
    this.#root.addEventListener('input', (event) => event.stopPropagation()) // the browser's comes before `value` has changed
    this.#view = new EditorView({
      parent: this.#root,
      root: this.#root,
      doc: text,
      extensions: [
        lineNumbers(),
        lintGutter(),
        history(),
        keymap.of([...defaultKeymap, ...historyKeymap]),
        placeholder(example),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ 'aria-label': `Contents of ${path}`, tabindex: '0' }),
        EditorView.updateListener.of((update) => update.docChanged && this.dispatchEvent(new Event('input', { bubbles: true }))),
        replaceSelection,
        theme,
        this.#lock.of([]),
        /\.ya?ml$/.test(path) ? [yaml(), syntaxHighlighting(colours)] : [],
        original === null ? [] : unifiedMergeView({ original, mergeControls: false, gutter: false }),
      ],
    })
  }

  disconnectedCallback(): void {
    this.#view?.destroy()
  }

  get value(): string {
    return this.#view?.state.doc.toString() ?? ''
  }
  set value(text: string) {
    if (text.replace(/\r\n?/g, '\n') !== this.value) {
      this.#view?.dispatch({ changes: { from: 0, to: this.#view.state.doc.length, insert: text } })
    }
  }

  lock(readOnly: boolean): void {
    this.#view?.dispatch({ effects: this.#lock.reconfigure(EditorState.readOnly.of(readOnly)) })
  }

  mark(errors: readonly LineError[]): void {
    const view = this.#view
    if (view === undefined) {
      return
    }
    const { doc } = view.state
    const marks = errors.map(({ line, text }) => {
      const { from, to } = doc.line(Math.min(Math.max(line, 1), doc.lines))
      return { from, to, severity: 'error' as const, message: text }
    })
    view.dispatch(setDiagnostics(view.state, marks), { effects: marks.slice(0, 1).map(({ from }) => EditorView.scrollIntoView(from, { yMargin: ERROR_MARGIN_PX })) })
  }
}

customElements.define('code-editor', CodeEditor)
