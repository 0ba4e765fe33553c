/*
 * command - the command that does what the deploy form does. Pure.
 */
import { word } from '../lib/format'

/** Empty texts are left out. */
export function deployCommand(source: string, options: Readonly<Record<string, string>>): string {
  const quoted = (text: string): string => (/^[\w./:@-]+$/.test(text) ? text : word(text))
  const given = Object.entries(options).flatMap(([name, value]) => (value.trim() === '' ? [] : [`--${name}`, quoted(value.trim())]))
  return ['flyrpc deploy', ...(source.trim() === '' ? [] : [quoted(source.trim())]), ...given].join(' ')
}
