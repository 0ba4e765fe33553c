/*
 * lines - pasted lines of variables. The server reads them, by the rules of --env-file.
 */
import { ask, isObject, texts, type Json } from '../lib/api'

/** By the label of a field: what its last lines said that the variables do not show. */
export const remarks = $state<Record<string, string>>({})

/** An error names the line, but never repeats it, because it may hold a secret. */
export async function variablesOf(label: string, text: string): Promise<Json> {
  const answer = text.trim() === '' ? {} : await ask('POST', '/v1/variables/parse', { name: label, text })
  const [skipped, repeated] = [texts(answer, 'skipped'), texts(answer, 'repeated')]
  remarks[label] = [
    ...(skipped.length > 0 ? [`Left out, because Flylight sets such names itself: ${skipped.join(', ')}.`] : []),
    ...(repeated.length > 0 ? [`Only the last line counts for ${repeated.join(', ')}.`] : []),
  ].join(' ')
  return isObject(answer['variables']) ? answer['variables'] : {}
}

/** A request's body, once each of its fields has been read. */
export async function settled(body: Json): Promise<Json> {
  return Object.fromEntries(await Promise.all(Object.entries(body).map(async ([name, value]): Promise<[string, unknown]> => [name, await value])))
}
