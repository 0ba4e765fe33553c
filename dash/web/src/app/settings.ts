/*
 * settings - forms for the rows of GET /v1/app-settings: which rows a form has, and what it sends. Pure.
 */
import { variablesOf } from './lines.svelte'
import type { Config, Detail, Effective } from './types'

interface Use {
  readonly default: string | null
  readonly not_in_deploy: string | null
  readonly not_in_settings: string | null
  readonly not_in_unset: string | null
}

export interface Setting {
  readonly name: string
  readonly field: string
  readonly label: string
  readonly group: string
  readonly type: 'text' | 'choice' | 'number' | 'flag' | 'list' | 'variables' | 'cores' | 'memory' | 'words'
  readonly value_name: string | null
  readonly help: string
  readonly example: string | null
  readonly max: number | null
  readonly kept: boolean
  readonly of_process: boolean
  readonly program: Use
  readonly project: Use
}

export interface SettingTable {
  readonly settings: readonly Setting[]
  readonly groups: readonly { readonly name: string; readonly title: string }[]
}

export const useOf = (setting: Setting, compose: boolean): Use => (compose ? setting.project : setting.program)

/** These have controls of their own on the deploy page, or on a tab of the app. */
const OF_DEPLOY_PAGE = ['name', 'count', 'port', 'env', 'secret', 'volume', 'private', 'public', 'branch', 'subdirectory', 'allow-downtime', 'expect-commit', 'expect-image']
const OF_TABS = ['volume', 'publish', 'private', 'public']

/** A first deploy has nothing to remove, and only a repository has a branch to follow. */
export function deploySettings(all: readonly Setting[], compose: boolean, git: boolean, replaces: boolean): Setting[] {
  return all.filter((one) => useOf(one, compose).not_in_deploy === null && !OF_DEPLOY_PAGE.includes(one.name) && (git || one.name !== 'follow') && (replaces || !one.name.startsWith('un')))
}

/** A database has one replica, no HTTP port and no repository, and a link would make it an ordinary app. */
const NOT_OF_DATABASE = ['count', 'spread', 'link', 'port', 'sleep', 'http2', 'sticky', 'health', 'health-header', 'subdirectory']

export function appSettings(all: readonly Setting[], compose: boolean, database: boolean): Setting[] {
  return all.filter((one) => one.kept && useOf(one, compose).not_in_settings === null && !OF_TABS.includes(one.name) && !(database && NOT_OF_DATABASE.includes(one.name)))
}

/** In the table's order, without empty groups. */
export function inGroups(table: SettingTable | null, settings: readonly Setting[]): { name: string; title: string; settings: Setting[] }[] {
  return (table?.groups ?? []).map((group) => ({ ...group, settings: settings.filter((one) => one.group === group.name) })).filter((group) => group.settings.length > 0)
}

export interface ShownRow {
  readonly name: string
  readonly setting: Setting | undefined
  readonly effective: Effective | undefined
}

/** Every setting in effect, even if this page cannot change it. Those that the API does not take come last. */
export function shownGroups(table: SettingTable | null, editable: readonly Setting[], inEffect: readonly Effective[], database: boolean): { name: string; title: string; rows: ShownRow[] }[] {
  const all = table?.settings ?? []
  const values = new Map(inEffect.filter(({ name, source }) => !database || source === 'option' || !NOT_OF_DATABASE.includes(name)).map((one) => [one.name, one]))
  const shown = all.filter((one) => values.has(one.name) || editable.includes(one))
  const groups = inGroups(table, shown).map(({ name, title, settings }) => ({ name, title, rows: settings.map((setting) => ({ name: setting.name, setting, effective: values.get(setting.name) })) }))
  const rows = inEffect.filter(({ name }) => !all.some((one) => one.name === name)).map((effective) => ({ name: effective.name, setting: undefined, effective }))
  return rows.length === 0 ? groups : [...groups, { name: 'other', title: 'Other', rows }]
}

export const hasLines = ({ type }: Setting): boolean => type === 'list' || type === 'words' || type === 'variables'

export function helpOf(setting: Setting): string {
  const help = setting.type === 'memory' ? 'Memory to reserve, such as 512 MB or 2 GB, or shared' : setting.help.replace(/ \(repeatable\)|; repeatable|\. NAME:PORT does the same|, as 'flyrpc \w+' does/g, '')
  return `${help}.`
}

function megabytesOf(text: string): number {
  const [, amount, unit = 'GB'] = /^([\d.]+) *(MB|GB)?$/i.exec(text) ?? []
  return Math.round(Number(amount) * (unit.toUpperCase() === 'GB' ? 1000 : 1))
}

/** The value of a request's field. A flag's text is "on" or empty. Throws if the text is no such value. Variables are a promise. */
export function valueOf(setting: Setting, typed: string): unknown {
  const text = typed.trim()
  switch (setting.type) {
    case 'flag':
      return text !== ''
    case 'words':
      return typed.replace(/\n+$/, '').split('\n')
    case 'list':
      return text.split('\n').map((line) => line.trim()).filter((line) => line !== '')
    case 'variables':
      return variablesOf(setting.label, typed)
    case 'text':
    case 'choice':
      return text
    case 'number':
    case 'cores':
    case 'memory': {
      if (setting.type !== 'number' && text.startsWith('shared')) {
        return text
      }
      const number = setting.type === 'memory' ? megabytesOf(text) : Number(text)
      if (!(number > 0)) {
        throw new Error(`${setting.label}: “${text}” is not ${setting.type === 'memory' ? 'a size such as 512 MB' : 'a positive number'}.`)
      }
      return number
    }
  }
}

/** The fields of a deploy for what was typed, by the settings' names. An empty field sends nothing. */
export function fieldsOf(all: readonly Setting[], typed: Readonly<Record<string, string>>): Record<string, unknown> {
  return Object.fromEntries(all.filter((one) => (typed[one.name] ?? '').trim() !== '').map((one) => [one.field, valueOf(one, typed[one.name] ?? '')]))
}

/** As the field shows it. Empty: no option sets it, although the app's files may. Null: it contains a secret. */
export function currentOf({ name, type }: Setting, detail: Detail, config: Config, process: string): string | null {
  const sized = detail.processes.find((one) => one.name === process)
  const reserves = (sized?.reserved_memory_bytes ?? sized?.memory_bytes) === sized?.memory_bytes
  const cores = sized?.reserved_millicores === undefined ? sized?.cores : sized.reserved_millicores / 1000
  const ofApp: Readonly<Record<string, string | undefined>> = {
    count: String(sized?.count ?? ''),
    cores: cores === 0 ? 'shared' : String(cores ?? ''),
    memory: sized === undefined ? '' : reserves ? `${Math.round(sized.memory_bytes / 1e6)} MB` : 'shared',
    region: detail.region ?? '',
    network: detail.network ?? '',
    failover: detail.failover_s === null ? (detail.failover ?? '') : `${detail.failover_s}s`,
    link: config.links.join('\n'),
  }
  const option = config.processes.find((one) => one.name === process)?.options[name]
  if (option === undefined || option === null) {
    return option === null ? null : (ofApp[name] ?? '')
  }
  return type === 'flag' ? 'on' : typeof option === 'string' ? option : option.join('\n')
}

/** The body of POST /v1/apps/{name}/settings. Null: nothing changes. An empty field removes the setting. */
export function changeOf(setting: Setting, before: string | null, typed: string): Record<string, unknown> | null {
  if (typed === before) {
    return null
  }
  if (setting.name === 'link') {
    const [old, wanted] = [valueOf(setting, before ?? '') as string[], valueOf(setting, typed) as string[]]
    const lists = Object.entries({ links: wanted.filter((one) => !old.includes(one)), unlink: old.filter((one) => !wanted.includes(one)) }).filter(([, list]) => list.length > 0)
    return lists.length === 0 ? null : Object.fromEntries(lists)
  }
  return typed.trim() === '' ? { unset: [setting.name] } : { [setting.field]: valueOf(setting, typed) }
}
