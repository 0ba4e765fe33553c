/*
 * tar - packs pasted files into a ustar archive, which is how a deploy receives a directory. Pure.
 */
const BLOCK = 512
const NAME_MAX = 100

export interface TextFile {
  readonly path: string
  readonly text: string
}

function header(name: Uint8Array, size: number): Uint8Array<ArrayBuffer> {
  const block = new Uint8Array(BLOCK)
  const put = (offset: number, text: string): void => block.set(new TextEncoder().encode(text), offset)
  const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0')
  block.set(name)
  put(100, '0000644')
  put(108, octal(0, 7))
  put(116, octal(0, 7))
  put(124, octal(size, 11))
  put(136, octal(0, 11))
  put(148, '        0')
  put(257, 'ustar\u000000')
  put(148, `${octal(block.reduce((total, byte) => total + byte, 0), 6)}\0`)
  return block
}

/** Throws if a path leaves the directory, is too long, or is given twice. */
export function tar(files: readonly TextFile[]): Blob {
  const parts: Uint8Array<ArrayBuffer>[] = []
  const seen = new Set<string>()
  for (const file of files) {
    const path = file.path.trim().replace(/^\.\//, '')
    const name = new TextEncoder().encode(path)
    const data = new TextEncoder().encode(file.text)
    if (path.includes('\0') || path.split('/').some((part) => part === '' || part === '.' || part === '..')) {
      throw new Error(`The path "${file.path}" must be relative, such as conf/nginx.conf.`)
    }
    if (name.length > NAME_MAX || seen.has(path)) {
      throw new Error(seen.has(path) ? `Two files have the path "${path}".` : `A path is limited to ${NAME_MAX} bytes.`)
    }
    seen.add(path)
    parts.push(header(name, data.length), data, new Uint8Array((BLOCK - (data.length % BLOCK)) % BLOCK))
  }
  return new Blob([...parts, new Uint8Array(2 * BLOCK)], { type: 'application/x-tar' })
}
