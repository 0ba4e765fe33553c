/*
 * search - the nodes' rule for a search (proto/model/text_search.h), for the lists that only the page has. Pure.
 */

/** A search finds any part of a text, in any case. In double quotes it finds only a whole text. */
export function finds(search: string, texts: readonly string[]): boolean {
  const wanted = search.toLowerCase()
  const whole = /^"(.+)"$/.exec(wanted)?.[1]
  return texts.some((text) => (whole === undefined ? text.toLowerCase().includes(wanted) : text.toLowerCase() === whole))
}

/** Whether the search is one of the names, and also finds others. */
export function isAmbiguous(search: string, names: readonly string[]): boolean {
  const wanted = search.toLowerCase()
  return wanted !== '' && names.includes(wanted) && names.some((name) => name !== wanted && name.includes(wanted))
}
