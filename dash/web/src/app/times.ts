/*
 * times - the time range of an app's log, in the page's address and in form fields. Pure.
 */

/** The address of an app's page with the log of this period. */
export function logAddress(app: string, sinceMs: number, untilMs: number): string {
  return `/app/${app}?${new URLSearchParams({ tab: 'logs', since: new Date(sinceMs).toISOString(), until: new Date(untilMs).toISOString() }).toString()}`
}

/** 0: the text is no time. */
export function parseTime(text: string): number {
  const ms = Date.parse(text)
  return ms > 0 && ms < Date.UTC(9999, 0) ? ms : 0
}

/** The value of a datetime-local field, in the browser's time zone. */
export function localTime(ms: number): string {
  return ms === 0 ? '' : new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
}
