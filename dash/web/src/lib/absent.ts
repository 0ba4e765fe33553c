/*
 * absent - the nodes whose entries an answer lacks. Pure.
 */

/** `unreachable` has names of nodes, or slices whose nodes `absent` names. */
export interface Incomplete {
  readonly unreachable?: readonly string[]
  readonly absent?: readonly { readonly slice: string; readonly node: string }[]
}

/** Each node once. An answer that has not come yet names none. */
export function absentOf(...answers: readonly (Incomplete | null | undefined)[]): string[] {
  const peers = answers.flatMap((answer) => answer?.absent ?? [])
  const others = answers.flatMap((answer) => answer?.unreachable ?? []).filter((one) => !peers.some(({ slice }) => slice === one))
  return [...new Set([...peers.map(({ slice, node }) => node || `the node of slice ${slice}`), ...others])].sort()
}

/** `what` is a plural, such as "volumes". */
export function absentText(nodes: readonly string[], what: string): string {
  const names = new Intl.ListFormat('en-GB').format(nodes)
  return `This list may lack ${what}, because ${names} ${nodes.length > 1 ? 'do' : 'does'} not answer.`
}

/** What a list without entries says. `empty` is true only if no node is absent. */
export function emptyText(nodes: readonly string[], empty: string): string {
  return nodes.length === 0 ? empty : 'The nodes that answered have none.'
}
