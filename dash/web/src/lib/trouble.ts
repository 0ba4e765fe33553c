/*
 * trouble - what is unwell, from what the page knows: what it is, why, and where its remedy is. Pure.
 */
import type { Member, Region, Vm } from '../core/types'
import { AILMENT_CODES, ailingTroubles, type Ailing } from './ailing'
import type { App } from './apps'
import { adviceOf, HARMS, toneOf, type Finding, type Harm, type Level, type Subject } from './findings'
import { age, count, plural } from './format'
import { whyText } from './status'
import type { View } from './route.svelte'

export interface Trouble {
  readonly tone: 'bad' | 'warn'
  readonly harm: Harm
  /** Of an app or a node in the live picture. */
  readonly subject?: Subject
  /** Of a finding. */
  readonly level?: Level
  /** The view that shows it. */
  readonly view: View
  readonly what: string
  readonly why: string
  /** The likeliest remedy, or the place to look at. */
  readonly act: string
  readonly href: string
  /** Its program has ended, and can be started again. */
  readonly ended: Vm | null
}

export interface VmTrouble extends Trouble {
  /** How it is, in a word. */
  readonly word: string
}

/** So often restarted by itself that it will not mend itself. */
const RESTARTS = 3

export function vmTrouble(vm: Vm): VmTrouble | null {
  const name = vm.name || vm.id
  const why = whyText(vm)
  const because = why === '' ? '' : `${why[0]?.toUpperCase()}${why.slice(1)}. `
  const at = `${because}The VM is on ${vm.machine}.`
  const common = { harm: 'degraded', view: 'vms', act: 'View log', href: `/vm/${vm.id}`, ended: null } as const
  if (vm.state === 'failed') {
    return { ...common, harm: 'outage', tone: 'bad', word: 'down', what: `${name} is down`, why: at, ended: vm }
  }
  if (vm.program === null || vm.program.healthy || vm.program.reason === 'host' || (vm.state !== 'started' && vm.state !== 'creating')) {
    return null
  }
  if (vm.program.restarts >= RESTARTS) {
    const often = `Restarted ${count(vm.program.restarts)} times. `
    return { ...common, tone: 'warn', word: 'restarting', what: `${name} keeps restarting`, why: often + at }
  }
  return vm.program.reason === 'unhealthy'
    ? { ...common, tone: 'warn', word: 'unhealthy', what: `${name} is unhealthy`, why: at }
    : null
}

function appTrouble({ name, look, healthy, desired, cause }: App): Trouble | null {
  if (look.tone !== 'bad' && look.tone !== 'warn') {
    return null
  }
  const what = look.tone === 'bad' ? `${name} is ${look.word === 'degraded' && healthy >= desired ? 'failing its requests' : 'down'}` : look.word === 'unknown' ? `The state of ${name} is unknown` : `${name} is ${look.word}`
  const why = `${healthy} of ${plural(desired, 'replica')} healthy${cause === '' ? '.' : `: ${cause}`}`
  return { tone: look.tone, harm: look.tone === 'bad' ? 'outage' : 'degraded', subject: { kind: 'app', name }, view: 'apps', what, why, act: `View ${name}`, href: `/app/${name}`, ended: null }
}

function memberTrouble(member: Member, machines: number, now: number): Trouble | null {
  const common = { harm: 'degraded', subject: { kind: 'node', name: member.name }, view: 'members', act: `View ${member.name}`, href: `/members?q=${member.name}`, ended: null } as const
  if (member.state === 'dead') {
    const heard = member.sinceMs > 0 ? `Unreachable for ${age(now - member.sinceMs)}. ` : ''
    const left =
      machines > 0
        ? `${plural(machines, 'machine')} cannot be changed until the node returns. If it has lost power, its programs have stopped.`
        : 'The node may be powered off or disconnected.'
    return { ...common, tone: 'bad', what: `${member.name} is dead`, why: heard + left }
  }
  if (member.state === 'alive' && !member.serving) {
    return {
      ...common,
      tone: 'warn',
      what: `${member.name} is not serving`,
      why: member.note || 'The node is running but is not ready for requests.',
    }
  }
  return null
}

function worstFirst(all: Trouble[]): Trouble[] {
  const tones = ['bad', 'warn']
  return all.sort((a, b) => HARMS.indexOf(a.harm) - HARMS.indexOf(b.harm) || tones.indexOf(a.tone) - tones.indexOf(b.tone))
}

export function troubles(members: readonly Member[], regions: readonly Region[], vms: readonly Vm[], now: number, apps: readonly App[] = [], ailing: Ailing = {}): Trouble[] {
  const found: Trouble[] = []
  const unreachable = regions.reduce((sum, region) => sum + region.unreachable, 0)
  const owners = members.filter((member) => member.state === 'dead' && member.slices.length > 0)
  for (const member of members) {
    const one = memberTrouble(member, owners.length === 1 && owners[0] === member ? unreachable : 0, now)
    if (one !== null) {
      found.push(one)
    }
  }
  if (unreachable > 0 && owners.length !== 1) {
    const where = regions.filter((region) => region.unreachable > 0).map((region) => region.city || region.code)
    found.push({
      tone: 'warn',
      harm: 'degraded',
      view: 'machines',
      what: `${plural(unreachable, 'machine')} unreachable`,
      why: `The nodes that own these machines are not responding in ${where.slice(0, 3).join(', ')}${where.length > 3 ? ` and ${where.length - 3} more` : ''}.`,
      act: 'View nodes',
      href: '/members',
      ended: null,
    })
  }
  found.push(...ailingTroubles(regions, ailing, now), ...apps.flatMap((app) => appTrouble(app) ?? []))
  const names = new Set(apps.map((app) => app.name))
  for (const vm of vms.filter((one) => one.release === 0 || !names.has(one.name))) {
    const one = vmTrouble(vm)
    if (one !== null) {
      found.push(one)
    }
  }
  return worstFirst(found)
}

/** The findings that make an app or a node look unwell in the live picture too. */
const LIVE_CODES: ReadonlySet<string | null> = new Set([
  'app_degraded', 'app_down', 'app_fails_requests', 'app_flaps', 'app_hosts_lost', 'app_path_blocked', 'app_restarts', 'app_unreachable',
  'database_unavailable', 'node_down', 'node_not_serving', 'replica_host_lost', 'replica_unhealthy', 'volume_read_only',
])

function repeats({ code, subject }: Finding, known: Trouble): boolean {
  return LIVE_CODES.has(code) && subject !== null && subject.kind === known.subject?.kind && subject.name === known.subject.name
}

/** The worst finding about the same trouble supplies the button, and tells an outage that the live picture cannot see. */
function refined(known: Trouble, findings: readonly Finding[]): Trouble {
  const same = findings.find((one) => repeats(one, known))
  if (same === undefined) {
    return known
  }
  const { act, href } = adviceOf(same).button ?? known
  return same.harm === 'outage' ? { ...known, act, href, harm: 'outage', tone: 'bad' } : { ...known, act, href }
}

function findingTrouble(finding: Finding, others: number): Trouble {
  const { level, harm, about, summary } = finding
  const { next, button } = adviceOf(finding)
  const { act, href } = button ?? { act: 'View checks', href: '/settings' }
  const what = others === 0 ? summary : `${summary}, and ${plural(others, 'similar problem')}`
  return { tone: toneOf(finding), harm, level, view: about === 'backups' ? 'backups' : 'settings', what, why: next, act, href, ended: null }
}

/** Adds the problems and warnings that the live picture lacks. Findings with one code and one action are one trouble. */
export function withFindings(known: readonly Trouble[], findings: readonly Finding[]): Trouble[] {
  const groups = new Map<string | Finding, { first: Finding; others: number }>()
  for (const one of findings.filter((finding) => finding.level !== 'ok' && !AILMENT_CODES.includes(finding.code) && !known.some((trouble) => repeats(finding, trouble)))) {
    const key = one.action === null ? one : JSON.stringify([one.code, one.action.kind, one.action.target])
    const group = groups.get(key)
    groups.set(key, group === undefined ? { first: one, others: 0 } : { ...group, others: group.others + 1 })
  }
  return worstFirst([...known.map((one) => refined(one, findings)), ...[...groups.values()].map(({ first, others }) => findingTrouble(first, others))])
}

/** The mark that a view's entry in the menu gets; null: none. */
export function worst(all: readonly Trouble[], view: View): 'bad' | 'warn' | null {
  return all.find((one) => one.view === view)?.tone ?? null
}

/** One sentence: what is unwell, by kind. */
export function verdict(all: readonly Trouble[]): string {
  const of = (view: View) => all.filter((one) => one.view === view)
  const nodes = of('members').length
  const unwell = of('vms').length
  const apps = of('apps').length
  const parts = [
    ...(apps > 0 ? [`${plural(apps, 'app')} ${apps === 1 ? 'needs' : 'need'} attention`] : []),
    ...(unwell > 0 ? [`${plural(unwell, 'VM')} ${unwell === 1 ? 'is' : 'are'} unhealthy`] : []),
    ...(nodes > 0 ? [`${plural(nodes, 'node')} ${nodes === 1 ? 'needs' : 'need'} attention`] : []),
  ]
  const findings = [...of('backups'), ...of('settings')]
  const problems = findings.filter((one) => one.level === 'problem').length
  const warnings = findings.length - problems
  const checks = [...(problems > 0 ? [plural(problems, 'problem')] : []), ...(warnings > 0 ? [plural(warnings, 'warning')] : [])].join(' and ')
  const machines = of('machines').map((one) => one.what)
  return parts.join(', ') || machines.join(', ') || (checks === '' ? 'Cluster is healthy' : `Cluster has ${checks}`)
}
