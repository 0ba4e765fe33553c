/*
 * ailing - the machines that are down or fail their cleaning, as troubles. The live picture counts them at once, and
 * their names follow. Pure.
 */
import type { Care, Region } from '../core/types'
import { count, plural } from './format'
import { careText } from './holding'
import type { Trouble } from './trouble'

/** Each is a sum of a region, and a word that the search of machines knows. */
export const AILMENTS = ['down', 'failing'] as const
export type Ailment = (typeof AILMENTS)[number]
export type Ailing = Readonly<Partial<Record<Ailment, readonly { readonly name: string; readonly care: Care }[]>>>

/** The findings that say the same, only later. */
export const AILMENT_CODES: readonly (string | null)[] = ['machine_down', 'cleaning_failing']

export function ailmentOf(care: Care | null): Ailment | null {
  return care?.state === 'down' ? 'down' : care !== null && care.failures > 0 ? 'failing' : null
}

export function ailingCount(regions: readonly Region[], ailment: Ailment): number {
  return regions.reduce((sum, region) => sum + region[ailment], 0)
}

export function ailingTroubles(regions: readonly Region[], named: Ailing, now: number): Trouble[] {
  return AILMENTS.flatMap((ailment) => {
    const total = ailingCount(regions, ailment)
    const some = (named[ailment] ?? []).slice(0, total)
    const only = total === 1 ? some[0] : undefined
    const names = some.map(({ name }) => name).join(', ') + (some.length > 0 && total > some.length ? ` and ${count(total - some.length)} more` : '')
    const state = ailment === 'down' ? `${total === 1 ? 'is' : 'are'} down` : total === 1 ? 'fails its cleaning' : 'fail their cleaning'
    const place = only === undefined ? { why: names, act: 'View machines', href: `/machines?q=${ailment}` } : { why: `${only.name}: ${careText(only.care, now)}`, act: `View ${only.name}`, href: `/machine/${only.name}` }
    return total === 0 ? [] : { tone: 'warn', harm: 'degraded', view: 'machines', what: `${plural(total, 'machine')} ${state}`, ended: null, ...place }
  })
}
