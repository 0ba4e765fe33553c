import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { editsOf, redeployOf, type Source } from '../src/app/source'
import { excludes, rulesOf } from '../src/lib/ignore'
import { packDirectory, takeArchive, type Upload } from '../src/lib/upload'

const pack = (files: Record<string, string>): Promise<Upload> => packDirectory('My Shop!', Object.entries(files).map(([path, text]) => ({ path, data: new Blob([text]) })))

/** "MODE PATH" of each entry, as GNU tar reads it. */
async function listing({ archive }: Upload): Promise<string[]> {
  const lines = execFileSync('tar', ['-tzv'], { input: new Uint8Array(await archive.arrayBuffer()), encoding: 'utf8' })
  return lines.trim().split('\n').map((line) => line.replace(/ .* /, ' '))
}

test.each([
  ['*.log', 'a.log', true],
  ['*.log', 'logs/a.log', false],
  ['**/*.log', 'a.log', true],
  ['**.log', 'logs/a.log', true],
  ['/build/', 'build/a', true],
  ['build', 'builder/a', false],
  ['a/**/b', 'a/b', true],
  ['a/**', 'a/b/c', true],
  ['a?c', 'a/c', false],
  ['[^a-c].txt', 'd.txt', true],
  ['a.b', 'axb', false],
  ['\\*', 'a', false],
  ['# a', '# a', false],
  ['[z-a]\nb', 'b', true],
  ['*\r\n! src\r\n', 'src/a', false],
  ['!src\n*', 'src/a', true],
])('the patterns %j and the path %s', (text, path, excluded) => {
  expect(excludes(rulesOf(text), path)).toBe(excluded)
})

test('a directory loses its local and ignored files, and keeps its scripts executable', async () => {
  const long = `${'d'.repeat(120)}/page.html`
  const upload = await pack({
    '.dockerignore': 'Dockerfile\n.env\ntmp',
    '.flylightignore': '*.md',
    Dockerfile: 'FROM scratch',
    '.env': 'KEY=1',
    '.git/HEAD': '',
    '.gitignore': '',
    'README.md': '',
    'bin/start': '#!/bin/sh',
    'tmp/a/b': '',
    'web/node_modules/a/node_modules/b.js': '',
    [long]: '',
  })
  const plain = ['.dockerignore', '.flylightignore', '.gitignore', 'Dockerfile'].map((path) => `-rw-r--r-- ${path}`)
  expect(await listing(upload)).toEqual([...plain, '-rwxr-xr-x bin/start', `-rw-r--r-- ${long}`])
  expect(upload.contents?.omitted).toEqual(['.env', '.git', 'README.md', 'tmp', 'web/node_modules'])
  expect(upload.name).toBe('my-shop')
})

test('a Compose project keeps the files that only its builds ignore', async () => {
  const upload = await pack({ '.dockerignore': '*', '.env': '', 'compose.yaml': 'name: blog' })
  expect(upload.contents).toMatchObject({ files: 3, omitted: [] })
  expect(upload.named).toBe(true)
})

test('what cannot be uploaded is refused', async () => {
  await expect(pack({ '.git/HEAD': '' })).rejects.toThrow('no files')
  expect(() => takeArchive(new File([], 'shop.zip'))).toThrow('.tar.gz')
  expect(takeArchive(new File([], 'Shop.tar.gz')).name).toBe('shop')
})

test('a redeploy sends only the files that differ, with the version that they are based on', () => {
  const files = [{ path: 'compose.yaml', text: 'a\r\n', secret: false }, { path: '.env', text: 'A=1', secret: false }]
  const source = { version: 'v', kind: 'files', compose: true, files } as unknown as Source
  const edits = editsOf(source, new Map([['compose.yaml', 'a\n'], ['.env', 'A=2'], ['new', '']]))
  expect(redeployOf('shop', source, edits, false)).toEqual({ name: 'shop', source_version: 'v', edits: { '.env': 'A=2', new: '' } })
  expect(redeployOf('shop', { ...source, kind: 'git', repository: 'https://h/r', branch: 'b' }, new Map(), true)).toEqual({
    name: 'shop',
    source_version: 'v',
    source: 'https://h/r',
    branch: 'b',
    pull: 'always',
  })
})
