/*
 * ssh - the plain command that reaches a machine.
 */
import { word } from '../lib/format'
import { keep, kept } from '../lib/kept'

/** The cluster does not know the accounts on its machines, so this browser keeps the one that its user logs in to. */
export const login = $state({ account: kept('account') ?? '' })

export function chooseAccount(account: string): void {
  login.account = account
  keep('account', account || null)
}

/** An address that is not HOST or HOST:PORT, such as a URL, stays as it is. */
export function sshCommand(address: string, account: string): string {
  const [, bracketed, named, port, bare] = /^(?:\[([\w.:%]+)\]|(\w[\w.-]*))(?::(\d{1,5}))?$|^([\da-f]*:[\da-f]*:[\w.:%]*)$/i.exec(address) ?? []
  const host = bracketed ?? named ?? bare
  const user = account.trim()
  const target = /^\w[\w.-]*$/.test(user) ? `${user}@${host}` : user === '' ? host : `-l ${word(user)} ${host}`
  return host === undefined ? address : `ssh ${port === undefined ? '' : `-p ${port} `}${target}`
}
