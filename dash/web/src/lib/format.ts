/*
 * format - numbers, sizes and times in words. Sizes are decimal, as everywhere in Flylight.
 */

/** A whole number: 12,345. Without Intl, whose tables a browser loads for longer than all of this page. */
export function count(value: number): string {
  return String(Number(value.toFixed(3))).replace(/\B(?=(\d{3})+(\.|$))/g, ',')
}

/** 2 TB, 6 GB, 1.5 GB. */
export function bytes(value: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB']
  let unit = 0
  let rest = value
  while (rest >= 999.95 && unit < units.length - 1) {
    rest /= 1000
    unit++
  }
  // floor: what is free is never said to be more than it is
  const digits = rest < 10 && rest % 1 !== 0 ? 2 : rest < 100 && rest % 1 !== 0 ? 1 : 0
  const scale = 10 ** digits
  return `${Math.floor(rest * scale + 1e-9) / scale} ${units[unit]}`
}

/** To a width in digits (`points`: one may be a point), with spaces as wide as a digit and as a point:
 * what stands beside it does not move. */
export function pad(text: string, width: number, points = false): string {
  const padded = text.padStart(width, '\u2007')
  return points && !text.includes('.') && padded.length > text.length ? `\u2008${padded.slice(1)}` : padded
}

export function plural(n: number, one: string, many = `${one}s`): string {
  return `${count(n)} ${n === 1 ? one : many}`
}

/** "1 of 3 machines is" or "2 of 3 machines are". */
export function someAre(some: number, all: number, one: string): string {
  return `${count(some)} of ${plural(all, one)} ${some === 1 || all === 1 ? 'is' : 'are'}`
}

/** One word of a command to paste, whatever stands in it. */
export function word(text: string): string {
  return /^[\w.-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`
}

/** 4 s, 3 min, 5 h, 2 d. */
export function age(ms: number): string {
  const s = Math.max(0, Math.floor(ms / 1000))
  if (s < 60) {
    return `${s} s`
  }
  if (s < 3600) {
    return `${Math.floor(s / 60)} min`
  }
  if (s < 48 * 3600) {
    return `${Math.floor(s / 3600)} h`
  }
  return `${Math.floor(s / 86400)} d`
}

export function rtt(us: number): string {
  if (us <= 0) {
    return '–'
  }
  return us < 1000 ? `${us} µs` : `${(us / 1000).toFixed(us < 10000 ? 2 : 1)} ms`
}

let clock: Intl.DateTimeFormat | undefined // made when it is needed, for the same reason

/** 14:03:09.214 of this browser's zone. */
export function clockMs(ms: number): string {
  if (ms <= 0) {
    return '–'
  }
  clock ??= new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' })
  return `${clock.format(ms)}.${String(Math.floor(ms) % 1000).padStart(3, '0')}`
}

const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ')

/** 29 Dec 14:03 of this browser's zone, or 29 Dec 14:03:09. */
export function dayClock(ms: number, seconds = false): string {
  const date = new Date(ms)
  return `${date.getDate()} ${MONTHS[date.getMonth()] ?? ''} ${date.toTimeString().slice(0, seconds ? 8 : 5)}`
}

/** Thu, in this browser's zone. */
export function weekday(ms: number): string {
  return new Date(ms).toDateString().slice(0, 3)
}

/** The value of a datetime-local field, in this browser's zone. */
export function localText(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16)
}

/** Null: the text is no time, or a change of daylight time skips or repeats it. */
export function localMs(value: string): number | null {
  const ms = new Date(value).getTime()
  const readings = Number.isNaN(ms) ? [] : [-60, -30, 0, 30, 60].filter((minutes) => localText(ms + minutes * 60_000) === value)
  return readings.length === 1 ? ms : null
}

/** RFC 3339 in UTC with milliseconds. */
export function stamp(ms: number): string {
  return ms > 0 ? new Date(ms).toISOString() : '–'
}

/** A line of a log without the codes that colour it in a terminal. The API sends an escape as ^[, and a return as ^M. */
export function logText(text: string): string {
  return text.replace(/\^\[\[(?:[\d?][\d;:]*[A-Za-z]|[mK])|\^M$/g, '')
}

/** Follows the bytes that a volume uses. The size of a thin volume is only an upper bound. */
export function volumeRoom(disk: { thin: boolean; size_bytes: number; free_bytes: number | null }): string {
  if (!disk.thin) {
    return `of ${bytes(disk.size_bytes)}`
  }
  return disk.free_bytes === null ? 'used' : `used, ${bytes(disk.free_bytes)} free`
}
