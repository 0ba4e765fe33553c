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

/** Null: the address is not HOST or HOST:PORT. It is free text, which nobody should paste into a shell. */
export function sshCommand(address: string, account: string): string | null {
  const [, bracketed, named, port, bare] = /^(?:\[([\w.:%]+)\]|(\w[\w.-]*))(?::(\d{1,5}))?$|^([\da-f]*:[\da-f]*:[\w.:%]*)$/i.exec(address) ?? []
  const host = bracketed ?? named ?? bare
  const user = account.trim()
  const target = /^\w[\w.-]*$/.test(user) ? `${user}@${host}` : user === '' ? host : `-l ${word(user)} ${host}`
  return host === undefined ? null : `ssh ${port === undefined ? '' : `-p ${port} `}${target}`
}
