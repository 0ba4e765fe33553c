/*
 * editor - the unsent edits of an app's files, and the source that they are based on. They last until the page is
 * reloaded, and never enter the browser's storage, because they may contain passwords.
 */
import { get } from '../lib/api'
import { editsOf, type Drafts, type Source } from './source'

export class Editor {
  base = $state.raw<Source | null>(null)
  drafts = $state.raw<Drafts>(new Map())

  /** No $derived: that would belong to the component that first asked for this editor, and freeze with it. */
  get edits(): Drafts {
    return this.base === null ? this.drafts : editsOf(this.base, this.drafts)
  }

  write(path: string, text: string): void {
    this.drafts = new Map([...this.drafts, [path, text]])
  }

  /** Follows the live source, unless that would move edits onto files that the user has not seen. */
  follow(source: Source): void {
    if (source.version === this.base?.version) {
      this.base = source
    } else if (editsOf(source, this.edits).size === 0) {
      this.reset(source)
    }
  }

  reset(source: Source | null): void {
    this.base = source
    this.drafts = new Map()
  }
}

const editors = new Map<string, Editor>()

export function editorOf(app: string): Editor {
  const editor = editors.get(app) ?? new Editor()
  editors.set(app, editor)
  return editor
}

/** A deploy may end while no editor is shown. Its edits must then no longer count as unsent. */
export async function forgetDeployedEdits(app: string): Promise<void> {
  const editor = editors.get(app)
  if (editor !== undefined && editor.edits.size > 0) {
    await get<Source>(`/v1/apps/${app}/source`).then((source) => editor.follow(source), () => undefined)
  }
}

window.addEventListener('beforeunload', (event) => {
  if ([...editors.values()].some((editor) => editor.edits.size > 0)) {
    event.preventDefault()
  }
})
