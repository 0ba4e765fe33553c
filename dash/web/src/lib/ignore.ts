/*
 * ignore - the patterns of .dockerignore and .flylightignore, as client/source/files/ignore.c reads them. Pure.
 */
export interface Rule {
  readonly pattern: RegExp
  /** The line begins with "!". */
  readonly includes: boolean
}

function clean(text: string): string {
  const parts: string[] = []
  for (const part of text.split('/')) {
    if (part === '..' && parts.length > 0 && parts.at(-1) !== '..') {
      parts.pop()
    } else if (part !== '' && part !== '.') {
      parts.push(part)
    }
  }
  return parts.join('/')
}

const literal = (character: string): string => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`

function translate(pattern: string): string {
  return pattern.replace(/\*\*\/?|\[\^?(?:\\.|[^\]\\])+\]|\\?./gsu, (token, at: number) => {
    const rest = pattern.slice(at + token.length)
    if (token.startsWith('**')) {
      return rest === '' || (at === 0 && token === '**' && !/[*?[\\]/.test(rest)) ? '.*' : '(?:.*/)?'
    }
    if (token.length > 1 && token.startsWith('[')) {
      return token.replace(/\\(.)/gsu, (_, character: string) => literal(character))
    }
    return token === '*' ? '[^/]*' : token === '?' ? '[^/]' : literal(token.replace(/^\\(?=.)/su, ''))
  })
}

/** Skips an invalid line. The cluster reads the same file, and reports it. */
export function rulesOf(text: string): Rule[] {
  return text
    .replace(/^\uFEFF/, '')
    .split('\n')
    .filter((line) => !line.startsWith('#'))
    .flatMap((line) => {
      const includes = line.trim().startsWith('!')
      const pattern = clean(line.trim().replace(/^!\s*/, ''))
      try {
        return pattern === '' ? [] : [{ pattern: new RegExp(`^${translate(pattern)}(?:/|$)`, 'su'), includes }]
      } catch {
        return []
      }
    })
}

export function excludes(rules: readonly Rule[], path: string): boolean {
  return rules.filter((rule) => rule.pattern.test(path)).at(-1)?.includes === false
}
