/*
 * upload - turns a directory or an archive that the user has chosen into the source of a deploy.
 */
import { bytes } from './format'
import { excludes, rulesOf, type Rule } from './ignore'
import { tarOf } from './tar'

export interface Chosen {
  /** Below the directory. */
  readonly path: string
  readonly data: Blob
}

export interface Upload {
  /** Of the directory or the archive. */
  readonly title: string
  /** For the app, unless its files name it. */
  readonly name: string
  /** The files seem to name it. */
  readonly named: boolean
  readonly archive: Blob
  /** Null: the user chose an archive, which is sent as it is. */
  readonly contents: {
    readonly files: number
    readonly bytes: number
    /** The outermost paths. */
    readonly omitted: readonly string[]
    readonly ignoreFiles: readonly string[]
    readonly executable: readonly string[]
  } | null
}

/** docs/reference/LIMITS.md */
const ARCHIVE_MAX = 256 << 20
const UNPACKED_MAX = 1 << 30

const LOCAL = /^(.*?\/)??(\.git|node_modules|__pycache__|\.DS_Store)(?=\/|$)|^\.?venv(?=\/)/
const COMPOSE = /^(docker-)?compose(\.[\w-]+)?\.ya?ml$/
/** The cluster reads these even if a pattern excludes them. */
const SETTINGS = /^((flylight|fly|shipwreck)\.toml|Procfile|Staticfile|\.(docker|container|flylight)ignore)$|(^|\/)[^/]*(Docker|Container)file[^/]*$/
const MANIFESTS = ['flylight.toml', 'fly.toml', 'shipwreck.toml']

/** The file or directory that belongs only to this computer and contains the path. Empty: there is none. */
export function localPart(path: string): string {
  return LOCAL.exec(path)?.[0] ?? ''
}

function nameOf(title: string): string {
  const name = title.toLowerCase().replace(/[^a-z0-9]+/g, '-').replace(/^-/, '').slice(0, 63).replace(/-$/, '')
  return name || 'app'
}

async function textOf(files: readonly Chosen[], path: string): Promise<string> {
  return (await files.find((file) => file.path === path)?.data.text()) ?? ''
}

/** In a Compose project, patterns apply only to build contexts, and often exclude files that a service mounts. */
function ignoreFilesOf(files: readonly Chosen[], manifests: string): string[] {
  const has = (path: string): boolean => files.some((file) => file.path === path)
  const replaced = /^\s*ignorefile\s*=/m.test(manifests) || files.some((file) => /[^/]\.dockerignore$/.test(file.path))
  if (replaced || files.some((file) => COMPOSE.test(file.path))) {
    return []
  }
  return [has('.containerignore') ? '.containerignore' : '.dockerignore', '.flylightignore'].filter(has)
}

function omittedPart(rules: readonly Rule[], path: string): string {
  if (localPart(path) !== '' || SETTINGS.test(path) || !excludes(rules, path)) {
    return localPart(path)
  }
  const parts = path.split('/')
  const outer = parts.map((_, i) => parts.slice(0, i + 1).join('/')).find((one) => excludes(rules, one))
  return outer === undefined || rules.some((rule) => rule.includes) ? path : outer
}

/** A browser does not tell a file's mode, so scripts and programs are known by their first bytes. */
async function isProgram(data: Blob): Promise<boolean> {
  const start = await data.slice(0, 4).text()
  return start.startsWith('#!') || start === '\x7fELF'
}

function checkSize(what: string, size: number, max: number): void {
  if (size > max) {
    throw new Error(`${what} has ${bytes(size)}, and the limit is ${max >> 20} MiB. List large files in .flylightignore, or deploy with flyrpc.`)
  }
}

/** `skipped` are local paths that were not even listed. The archive is a copy, so it stays what the plan has shown. */
export async function packDirectory(title: string, all: readonly Chosen[], skipped: readonly string[] = []): Promise<Upload> {
  const manifests = (await Promise.all(MANIFESTS.map((path) => textOf(all, path)))).join('\n')
  const ignoreFiles = ignoreFilesOf(all, manifests)
  const rules = (await Promise.all(ignoreFiles.map((path) => textOf(all, path)))).flatMap(rulesOf)
  const judged = all.map((file) => ({ ...file, omitted: omittedPart(rules, file.path) })).sort((a, b) => (a.path < b.path ? -1 : 1))
  const kept = judged.filter((file) => file.omitted === '')
  const size = kept.reduce((sum, file) => sum + file.data.size, 0)
  if (kept.length === 0) {
    throw new Error(`${title} has no files to upload.`)
  }
  checkSize(title, size, UNPACKED_MAX)
  const files = []
  for (const file of kept) {
    files.push({ ...file, executable: await isProgram(file.data) })
  }
  const packed = await new Response(tarOf(files).stream().pipeThrough(new CompressionStream('gzip'))).blob()
  checkSize(`The archive of ${title}`, packed.size, ARCHIVE_MAX)
  const projects = await Promise.all(kept.filter((file) => COMPOSE.test(file.path)).map((file) => file.data.text()))
  const named = /^app\s*=/m.test(manifests) || (manifests.trim() === '' && projects.some((text) => /^name:/m.test(text)))
  const omitted = [...new Set([...skipped, ...judged.map((file) => file.omitted)])].filter((path) => path !== '').sort()
  return {
    title,
    name: nameOf(title),
    named,
    archive: packed.slice(0, packed.size, 'application/gzip'),
    contents: { files: files.length, bytes: size, omitted, ignoreFiles, executable: files.filter((file) => file.executable).map((file) => file.path) },
  }
}

export function takeArchive(file: File): Upload {
  const stem = file.name.replace(/\.(tar|tar\.gz|tgz)$/i, '')
  if (stem === file.name) {
    throw new Error(`${file.name} is not a directory, and not a .tar, .tar.gz or .tgz archive.`)
  }
  checkSize(file.name, file.size, ARCHIVE_MAX)
  return { title: file.name, name: nameOf(stem), named: false, archive: file.slice(0, file.size, 'application/octet-stream'), contents: null }
}

/** The files of a directory input, whose paths begin with the directory's name. */
export function packPicked(files: readonly File[]): Promise<Upload> {
  const title = files[0]?.webkitRelativePath.split('/')[0] ?? 'The directory'
  return packDirectory(title, files.map((data) => ({ path: data.webkitRelativePath.slice(title.length + 1), data })))
}

async function entriesOf(directory: FileSystemDirectoryEntry): Promise<FileSystemEntry[]> {
  const reader = directory.createReader()
  const entries: FileSystemEntry[] = []
  for (;;) {
    const part = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject))
    if (part.length === 0) {
      return entries
    }
    entries.push(...part)
  }
}

function fileOf(entry: FileSystemEntry): Promise<File> {
  return new Promise((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))
}

export async function packDropped(dropped: readonly (FileSystemEntry | null)[]): Promise<Upload> {
  const [top] = dropped
  if (dropped.length !== 1 || top === undefined || top === null) {
    throw new Error('Drop one directory or one archive.')
  }
  if (!top.isDirectory) {
    return takeArchive(await fileOf(top))
  }
  const files: Chosen[] = []
  const skipped: string[] = []
  const pending = await entriesOf(top as FileSystemDirectoryEntry)
  for (let entry = pending.pop(); entry !== undefined; entry = pending.pop()) {
    const path = entry.fullPath.slice(top.fullPath.length + 1)
    if (localPart(entry.isDirectory ? `${path}/` : path) !== '') {
      skipped.push(path)
    } else if (entry.isDirectory) {
      pending.push(...(await entriesOf(entry as FileSystemDirectoryEntry)))
    } else {
      files.push({ path, data: await fileOf(entry) })
    }
  }
  return packDirectory(top.name, files, skipped)
}
