/*
 * tags - the result of POST /v1/apps/{name}/outdated as the page shows it, and how long a browser remembers it. Pure.
 */
import { isObject, number, text, type Json } from '../lib/api'

export interface TagCheck {
  readonly release: number
  readonly timeMs: number
  /** Image names, each once. */
  readonly moved: readonly string[]
  readonly unknown: readonly string[]
}

/** Registries limit requests, so a page does not ask at each visit. */
const KEPT_MS = 6 * 3600 * 1000

function listOf(from: Json, name: string): unknown[] {
  const value: unknown = from[name]
  return Array.isArray(value) ? value : []
}

/** Null: the check failed before it had read the app. */
export function tagCheckOf(result: Json, release: number, timeMs: number): TagCheck | null {
  const named = (state: string): string[] => [
    ...new Set(
      listOf(result, 'images')
        .filter(isObject)
        .filter((one) => text(one, 'state') === state)
        .map((one) => text(one, 'image')),
    ),
  ]
  return Array.isArray(result['images']) ? { release, timeMs, moved: named('moved'), unknown: named('unknown') } : null
}

/** Null: the stored text is missing, damaged, too old, or about another release. */
export function rememberedCheck(stored: string | null, release: number, nowMs: number): TagCheck | null {
  let value: unknown
  try {
    value = JSON.parse(stored ?? '')
  } catch {
    return null
  }
  if (!isObject(value) || number(value, 'release') !== release || Math.abs(nowMs - number(value, 'timeMs')) > KEPT_MS) {
    return null
  }
  return { release, timeMs: number(value, 'timeMs'), moved: listOf(value, 'moved').map(String), unknown: listOf(value, 'unknown').map(String) }
}

export function movedText(moved: readonly string[]): string {
  return moved.length === 1
    ? `The tag ${moved.join()} has moved to an image that this app does not run.`
    : `The tags ${moved.join(', ')} have moved to images that this app does not run.`
}
