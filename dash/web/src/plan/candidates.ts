/*
 * candidates - the machines for a request that follows a search. A launch knows only names and conditions.
 */
import { ask, objects, text, type Spec } from '../lib/api'
import { searchMachines } from '../lib/machines'

/** As many as a launch may name. */
export const CANDIDATES_MAX = 8
const FOUND_MAX = 20_000
const FIELDS = ['where', 'devices', 'whole_machine', 'cores', 'memory', 'ttl', 'starts_at', 'ends_at'] as const

/** Those that the cluster says would fit come first. The others are there to be waited for, or to explain a refusal. */
export async function findCandidates(search: string, spec: Spec): Promise<string[]> {
  const query = new URLSearchParams([['count', '1000'], ...FIELDS.flatMap((field) => (spec[field] === undefined ? [] : [[field, String(spec[field])]]))])
  // The launch itself then says what is wrong with the request.
  const fitting = ask('GET', `/v1/candidates?${query}`).then((answer) => objects(answer, 'candidates').map((one) => text(one, 'machine')), () => [])
  const rows = (await searchMachines(search, '', FOUND_MAX)).rows.filter((row) => !row.isHost)
  const isOpen = (state: string): number => Number(state === 'free' || state === 'full')
  const found = new Set(rows.sort((a, b) => a.teams.length - b.teams.length || isOpen(b.state) - isOpen(a.state)).map((row) => row.name))
  const fits = (await fitting).filter((name) => found.has(name))
  if (found.size === 0) {
    throw new Error(`The search for “${search}” finds no machine.`)
  }
  return (fits.length >= (spec.count ?? 1) ? fits : [...new Set([...fits, ...found])]).slice(0, CANDIDATES_MAX)
}
