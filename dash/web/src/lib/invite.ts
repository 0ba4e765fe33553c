/*
 * invite - the link that takes an invited person to the sign-in page. Pure.
 */
export function isLocal(origin: string): boolean {
  return /^(127\.\d+\.\d+\.\d+|(.+\.)?localhost|\[::1\]|0\.0\.0\.0)$/.test(new URL(origin).hostname)
}

/** What a person has pasted, without the rest of a link. */
export function pastedCode(pasted: string): string {
  return pasted.trim().replace(/^https?:\/\/.*#(invite|device)=/, '')
}

export function isDeviceCode(code: string): boolean {
  return /^[0-9a-f]{64}$/.test(code)
}

/**
 * `domains` are the URLs of the dashboard's working domains. The code is in the fragment, which no server receives.
 * `local`: the link works only on this computer.
 */
export function inviteLink(code: string, origin: string, domains: readonly string[]): { url: string; local: boolean } {
  const origins = domains.map((url) => new URL(url).origin).filter((one) => !isLocal(one))
  const base = origins.includes(origin) ? origin : (origins[0] ?? origin)
  return { url: `${base}/#invite=${code}`, local: isLocal(base) }
}
