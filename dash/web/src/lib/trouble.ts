/*
 * trouble - what is unwell, from what the page knows: what it is, why, and where its remedy is. Pure.
 */
import type { Member, Region, Vm } from '../core/types'
import type { App } from './apps'
import { adviceOf, LEVELS, type Finding } from './findings'
import { age, count, plural } from './format'
import { whyText } from './status'
import type { View } from './route.svelte'

export interface Trouble {
  readonly tone: 'bad' | 'warn'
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
  const common = { view: 'vms', act: 'View log', href: `/vm/${vm.id}`, ended: null } as const
  if (vm.state === 'failed') {
    return { ...common, tone: 'bad', word: 'down', what: `${name} is down`, why: at, ended: vm }
  }
  if (vm.program === null || vm.program.healthy || (vm.state !== 'started' && vm.state !== 'creating')) {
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
  const what = look.tone === 'bad' ? `${name} is down` : look.word === 'unknown' ? `The state of ${name} is unknown` : `${name} is ${look.word}`
  const why = `${healthy} of ${plural(desired, 'replica')} healthy${cause === '' ? '.' : `: ${cause}`}`
  return { tone: look.tone, view: 'apps', what, why, act: `View ${name}`, href: `/app/${name}`, ended: null }
}

function memberTrouble(member: Member, machines: number, now: number): Trouble | null {
  const common = { view: 'members', act: `View ${member.name}`, href: `/members?q=${member.name}`, ended: null } as const
  if (member.state === 'dead') {
    const heard = member.sinceMs > 0 ? `Unreachable for ${age(now - member.sinceMs)}. ` : ''
    const left =
      machines > 0
        ? `${plural(machines, 'machine')} cannot be changed until the node returns. Existing VMs keep running${member.runs ? ' if their host is up' : ''}.`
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
  return all.sort((a, b) => Number(a.tone === 'warn') - Number(b.tone === 'warn'))
}

export function troubles(members: readonly Member[], regions: readonly Region[], vms: readonly Vm[], now: number, apps: readonly App[] = []): Trouble[] {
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
      view: 'machines',
      what: `${plural(unreachable, 'machine')} unreachable`,
      why: `The nodes that own these machines are not responding in ${where.slice(0, 3).join(', ')}${where.length > 3 ? ` and ${where.length - 3} more` : ''}.`,
      act: 'View nodes',
      href: '/members',
      ended: null,
    })
  }
  found.push(...apps.flatMap((app) => appTrouble(app) ?? []))
  const names = new Set(apps.map((app) => app.name))
  for (const vm of vms.filter((one) => one.release === 0 || !names.has(one.name))) {
    const one = vmTrouble(vm)
    if (one !== null) {
      found.push(one)
    }
  }
  return worstFirst(found)
}

/** Adds the problems and warnings, except those about a node or an app whose trouble the live picture already shows. Checks with one remedy are one trouble. */
export function withFindings(known: readonly Trouble[], findings: readonly Finding[]): Trouble[] {
  const names = (view: View): string[] => known.filter((one) => one.view === view).map((one) => one.href.split(/[/=]/).at(-1) ?? '')
  const shown: Readonly<Record<string, readonly string[]>> = { apps: names('apps'), nodes: names('members') }
  const repeats = ({ about, what }: Finding): boolean =>
    shown[about]?.some((name) => what.startsWith(`${name} is `) || what.startsWith(`${name} has `) || known.some((one) => what.startsWith(`${name}: `) && one.why.endsWith(what.slice(name.length))) || (what.startsWith('replica ') && what.includes(` of ${name}: `))) ?? false
  const byRemedy = new Map<string, [Trouble, number]>()
  for (const one of findings) {
    if (one.level !== 'ok' && !repeats(one)) {
      const { what, next, button } = adviceOf(one)
      const key = `${one.level} ${one.about} ${one.mend ?? what}`
      const [first, others] = byRemedy.get(key) ?? [{ tone: LEVELS[one.level].tone, view: one.about === 'backups' ? 'backups' : 'settings', what, why: next, ...(button ?? { act: 'View checks', href: '/settings' }), ended: null }, -1]
      byRemedy.set(key, [first, others + 1])
    }
  }
  const more = [...byRemedy.values()].map(([first, others]) => (others === 0 ? first : { ...first, what: `${first.what}, and ${plural(others, 'similar problem')}` }))
  return worstFirst([...known, ...more])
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
  const problems = findings.filter((one) => one.tone === 'bad').length
  const warnings = findings.length - problems
  const checks = [...(problems > 0 ? [plural(problems, 'problem')] : []), ...(warnings > 0 ? [plural(warnings, 'warning')] : [])].join(' and ')
  return parts.join(', ') || (of('machines')[0]?.what ?? (checks === '' ? 'Cluster is healthy' : `Cluster has ${checks}`))
}
