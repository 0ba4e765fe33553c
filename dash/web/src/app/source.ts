/*
 * source - an app's source as GET /v1/apps/{name}/source describes it, and the requests that deploy it again. Pure.
 */
export interface SourceFile {
  readonly path: string
  /** Null: it is binary, or a Compose secret. */
  readonly text: string | null
  readonly secret: boolean
}

export interface Source {
  readonly release: number
  readonly version: string
  readonly kind: 'git' | 'image' | 'files' | 'other'
  readonly origin: string | null
  readonly repository: string | null
  readonly branch: string | null
  readonly image: string | null
  readonly compose: boolean
  readonly compose_files: readonly string[]
  readonly profiles: readonly string[]
  readonly files: readonly SourceFile[]
  readonly shell_variables: readonly string[]
  readonly build_args: readonly string[]
  /** Why the files of a Compose project are not kept. */
  readonly cause: string | null
}

/** Texts by path. */
export type Drafts = ReadonlyMap<string, string>

/** The drafts that differ from the source's files. The editor turns every line ending into \n. */
export function editsOf(source: Source, drafts: Drafts): Map<string, string> {
  const stored = (path: string): string | undefined => source.files.find((file) => file.path === path)?.text?.replace(/\r\n?/g, '\n')
  return new Map([...drafts].filter(([path, text]) => text !== stored(path)))
}

export interface LineError {
  readonly line: number
  readonly text: string
}

/** The messages that name a line of this file, as in "compose.yaml:3: …". */
export function errorsIn(path: string, messages: readonly string[]): LineError[] {
  const place = new RegExp(`(?:^|[\\s(])(?:\\./)?${path.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}:(\\d+)`)
  return messages.flatMap((text) => {
    const line = place.exec(text)?.[1]
    return line === undefined ? [] : [{ line: Number(line), text }]
  })
}

/** The body of POST /v1/apps and of its plan. */
export function redeployOf(name: string, source: Source, edits: Drafts, pulls: boolean): Record<string, unknown> {
  return {
    name,
    source_version: source.version,
    ...(source.kind === 'git' ? { source: source.repository, ...(source.branch === null ? {} : { branch: source.branch }) } : {}),
    ...(source.kind === 'image' ? { image: source.image } : {}),
    ...(edits.size > 0 ? { edits: Object.fromEntries(edits) } : {}),
    ...(source.kind === 'image' || (pulls && source.compose) ? { pull: 'always' } : {}),
  }
}

/** Completes "Deployed from …". */
export function originText({ kind, origin, repository, branch, image }: Source): string {
  if (kind === 'git') {
    return `the repository ${repository ?? ''}, ${branch === null ? 'default branch' : `branch ${branch}`}`
  }
  if (kind === 'image') {
    return `the image ${image ?? ''}`
  }
  if (origin === null || origin === 'an archive') {
    return origin === null ? 'a source that the release does not record' : 'an upload'
  }
  return origin.startsWith('/') ? `${origin}, on the computer that ran flyrpc` : origin
}
