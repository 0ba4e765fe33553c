/*
 * expected - the commit and the images that a review shows, and the fields that make the cluster refuse any others. Pure.
 */
import { isObject, text, type Json } from '../lib/api'

export interface Expected {
  readonly lines: readonly string[]
  /** For POST /v1/apps. */
  readonly fields: Json
}

const SHOWN_DIGEST = 'sha256:'.length + 12

const objectsOf = (value: unknown): Json[] => (Array.isArray(value) ? value.filter(isObject) : [])

/** The images that the planned release takes from a registry. */
export function imagesOf(plan: Json): string[] {
  const all = [plan, ...objectsOf(plan['processes']), ...objectsOf(plan['services'])]
  const built = all.filter((one) => isObject(one['builder'])).map((one) => text(one, 'image'))
  return [...new Set(all.map((one) => text(one, 'image')))].filter((name) => name !== '' && !name.includes('@') && !built.includes(name))
}

/** `tags`: the result of POST /v1/apps/{name}/outdated, or null if the deploy updates no image. */
export function expectedOf(plan: Json, tags: Json | null): Expected {
  const commit = text(plan, 'commit')
  const names = tags === null ? [] : imagesOf(plan)
  const known = objectsOf(tags?.['images']).filter((one) => names.includes(text(one, 'image')) && text(one, 'latest_digest') !== '')
  const describe = (name: string): string => {
    const own = known.filter((one) => one['image'] === name)
    const moved = own.find((one) => one['state'] === 'moved')
    if (own.length === 0) {
      return `Image ${name}: not looked up, so the deploy takes whatever the tag names then`
    }
    return `Image ${name}: ${moved === undefined ? 'unchanged' : `updated to ${text(moved, 'latest_digest').slice(0, SHOWN_DIGEST)}`}`
  }
  return {
    lines: [...(commit === '' ? [] : [`Commit ${commit}`]), ...names.map(describe)],
    fields: {
      ...(commit === '' ? {} : { expect_commit: commit.split(' ')[0] }),
      ...(known.length === 0 ? {} : { expect_image: [...new Set(known.map((one) => `${text(one, 'image')}@${text(one, 'latest_digest')}`))] }),
    },
  }
}
