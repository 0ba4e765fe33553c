/*
 * tar - packs files into a ustar archive, which is how a deploy receives a directory. Pure.
 */
const BLOCK = 512
const NAME_MAX = 100

export interface TextFile {
  readonly path: string
  readonly text: string
}

export interface TarFile {
  readonly path: string
  readonly data: Blob
  readonly executable: boolean
}

function header(name: Uint8Array, size: number, mode: number, type: string): Uint8Array<ArrayBuffer> {
  const block = new Uint8Array(BLOCK)
  const put = (offset: number, text: string): void => block.set(new TextEncoder().encode(text), offset)
  const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0')
  block.set(name.subarray(0, NAME_MAX))
  put(100, octal(mode, 7))
  put(108, octal(0, 7))
  put(116, octal(0, 7))
  put(124, octal(size, 11))
  put(136, octal(0, 11))
  put(148, `        ${type}`)
  put(257, 'ustar\u000000')
  put(148, `${octal(block.reduce((total, byte) => total + byte, 0), 6)}\0`)
  return block
}

function entry(name: Uint8Array, data: Blob, mode: number, type: string): BlobPart[] {
  return [header(name, data.size, mode, type), data, new Uint8Array((BLOCK - (data.size % BLOCK)) % BLOCK)]
}

/** Throws if a path leaves the directory, or is given twice. */
export function tarOf(files: readonly TarFile[]): Blob {
  const parts: BlobPart[] = []
  const seen = new Set<string>()
  for (const { path, data, executable } of files) {
    const name = new TextEncoder().encode(path)
    if (path.includes('\0') || path.split('/').some((part) => part === '' || part === '.' || part === '..')) {
      throw new Error(`The path "${path}" must be relative, such as conf/nginx.conf.`)
    }
    if (seen.has(path)) {
      throw new Error(`Two files have the path "${path}".`)
    }
    seen.add(path)
    if (name.length > NAME_MAX) {
      parts.push(...entry(new TextEncoder().encode('././@LongLink'), new Blob([path, '\0']), 0o644, 'L')) // as in GNU tar
    }
    parts.push(...entry(name, data, executable ? 0o755 : 0o644, '0'))
  }
  return new Blob([...parts, new Uint8Array(2 * BLOCK)], { type: 'application/x-tar' })
}

/** The same for pasted files. */
export function tar(files: readonly TextFile[]): Blob {
  return tarOf(files.map(({ path, text }) => ({ path: path.trim().replace(/^\.\//, ''), data: new Blob([text]), executable: text.startsWith('#!') })))
}
