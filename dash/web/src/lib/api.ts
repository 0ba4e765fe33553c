/*
 * api - what the page asks of its own dash over HTTP (docs/reference/HTTP.md). Only same-origin requests with
 * the session's cookie; every failure becomes one ApiError with the server's own words.
 */
import { apiUrl, takeAnswer } from '../core/early'
import type { Care, Program, Terms, Vm, Who } from '../core/types'
import { absentOf } from './absent'
import { reachable } from './reach'

export class ApiError extends Error {
  readonly status: number
  readonly code: string
  readonly hint: string
  readonly retryable: boolean
  /** Seconds that the server asks us to wait; 0: it said nothing. */
  readonly retryAfterS: number
  /** The VM that a drain has launched in place of the one that was asked for. */
  replacedBy = ''
  /** All members of the response's `error`. */
  fields: Json = {}

  constructor(status: number, code: string, message: string, hint: string, retryable: boolean, retryAfterS: number) {
    super(message)
    this.name = 'ApiError'
    this.status = status
    this.code = code
    this.hint = hint
    this.retryable = retryable
    this.retryAfterS = retryAfterS
  }
}

export type Json = Record<string, unknown>

export function isObject(value: unknown): value is Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
export function text(from: Json, name: string): string {
  const value = from[name]
  return typeof value === 'string' ? value : ''
}
export function texts(from: Json, name: string): string[] {
  const value = from[name]
  return Array.isArray(value) ? value.map(String) : []
}
export function objects(from: Json, name: string): Json[] {
  const value = from[name]
  return Array.isArray(value) ? value.filter(isObject) : []
}
export function number(from: Json, name: string): number {
  const value = from[name]
  return typeof value === 'number' && Number.isFinite(value) ? value : 0
}
export function time(from: Json, name: string): number {
  const value = from[name]
  if (typeof value === 'number') {
    return value
  }
  const ms = typeof value === 'string' && value !== '' ? Date.parse(value) : NaN
  return Number.isNaN(ms) ? 0 : ms
}

function noAnswer(): ApiError {
  return new ApiError(0, 'NO_ANSWER', 'The dashboard did not answer.', 'Check your network connection and that the node is running.', true, 0)
}

export async function ask(method: string, path: string, body?: Json, headers?: Record<string, string>): Promise<Json> {
  let response: Response
  try {
    response = await ((method === 'GET' ? takeAnswer(path) : undefined) ??
      fetch(apiUrl(path), {
        method,
        credentials: 'same-origin',
        cache: 'no-store',
        headers: { ...(body === undefined ? {} : { 'Content-Type': 'application/json' }), ...headers },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      }))
  } catch {
    throw noAnswer()
  }
  return answerOf(response)
}

/** Unlike fetch, an XMLHttpRequest reports how much it has sent. */
export function upload(path: string, archive: Blob, sent: (fraction: number) => void): Promise<Json> {
  const request = new XMLHttpRequest()
  return new Promise<Response>((resolve, reject) => {
    request.upload.onprogress = (event) => sent(event.loaded / archive.size)
    request.onload = () => resolve(new Response(request.responseText, { status: request.status }))
    request.onerror = () => reject(noAnswer())
    request.open('PUT', apiUrl(path))
    request.send(archive)
  }).then(answerOf)
}

async function answerOf(response: Response): Promise<Json> {
  let json: unknown
  try {
    const read = await response.text()
    json = read === '' ? {} : JSON.parse(read)
  } catch {
    json = null
  }
  if (response.ok) {
    if (Array.isArray(json)) {
      return { list: json }
    }
    if (!isObject(json)) {
      throw new ApiError(response.status, 'NO_JSON', 'The response is incomplete or is not valid JSON.', '', true, 0)
    }
    return json
  }
  const error = isObject(json) && isObject(json['error']) ? json['error'] : {}
  const after = Number(response.headers.get('Retry-After') ?? '0')
  const refusal = new ApiError(
    response.status,
    text(error, 'code') || `HTTP_${response.status}`,
    text(error, 'message') || `The dashboard answered ${response.status} ${response.statusText}.`,
    text(error, 'hint'),
    error['retryable'] === true,
    Number.isFinite(after) ? after : 0,
  )
  refusal.fields = error
  refusal.replacedBy = text(error, 'replaced_by')
  throw refusal
}

/** Sends a file as the body of a PUT. */
export async function sendFile<T>(path: string, file: Blob): Promise<T> {
  return (await upload(path, file, () => undefined)) as T
}

/** For a route that answers with a text. */
export async function fetchText(path: string): Promise<string> {
  const response = await fetch(apiUrl(path), { cache: 'no-store' }).catch(() => {
    throw noAnswer()
  })
  if (!response.ok) {
    await answerOf(response)
  }
  return response.text()
}

/** For routes whose JSON the caller describes with a type. */
export async function get<T>(path: string): Promise<T> {
  const answer = await ask('GET', path)
  return (Object.keys(answer).length === 1 && 'list' in answer ? answer['list'] : answer) as T
}

/** An error in words, with the server's hint. */
export function reasonOf(thrown: unknown): string {
  const message = thrown instanceof Error ? thrown.message : String(thrown)
  return thrown instanceof ApiError && thrown.hint !== '' ? `${message.replace(/\.$/, '')}. ${thrown.hint}` : message
}

export async function signIn(token: string, remember = false): Promise<Who> {
  const answer = await ask('POST', '/v1/session', { token, remember })
  const scopes = Array.isArray(answer['scopes']) ? answer['scopes'] : []
  return {
    subject: text(answer, 'subject'),
    scopes: scopes.filter((one): one is string => typeof one === 'string'),
    expiresMs: time(answer, 'expires') || time(answer, 'expires_ms'),
  }
}

/** An invite becomes a token; it can be used once. */
export async function useInvite(invite: string): Promise<string> {
  return text(await ask('POST', '/v1/login', { invite }), 'token')
}

/** So does a sign-in code. */
export async function useCode(code: string): Promise<string> {
  return text(await ask('POST', '/v1/login', { code }), 'token')
}

export async function signOut(): Promise<void> {
  await ask('DELETE', '/v1/session')
}

function numberOrNull(from: Json, name: string): number | null {
  return typeof from[name] === 'number' ? number(from, name) : null
}

function programOf(from: Json): Program {
  return {
    url: reachable([text(from, 'url')]) || reachable([text(from, 'name_url')]),
    address: /^https?:\/\/(.*?)\/?$/.exec(text(from, 'url'))?.[1] ?? '',
    node: text(from, 'node'),
    healthy: from['health'] === 'healthy',
    exitCode: numberOrNull(from, 'exit_code'),
    signal: numberOrNull(from, 'signal'),
    reason: text(from, 'reason'),
    restarts: number(from, 'restarts'),
  }
}

/** Of a label such as "release=7-3f9a". */
function releaseOf(from: Json): number {
  const labels = Array.isArray(from['labels']) ? from['labels'] : []
  return labels.reduce<number>((found, one) => Number(/^release=(\d+)-/.exec(String(one))?.[1] ?? found), 0)
}

/** A machine's devices: "gpu 2/4 free". */
export function devicesText(machine: Json): string {
  const kinds = Object.entries(isObject(machine['devices']) ? machine['devices'] : {})
  return kinds.flatMap(([kind, share]) => (isObject(share) ? `${kind} ${number(share, 'free')}/${number(share, 'total')} free` : [])).join(', ')
}

export function careOf(machine: Json): Care | null {
  const care = machine['care']
  return isObject(care)
    ? { state: text(care, 'state'), sinceMs: time(care, 'since'), phase: text(care, 'phase'), failures: number(care, 'failures'), output: text(care, 'output'), lastOwner: text(care, 'last_owner') }
    : null
}

function termsOf(from: Json): Terms {
  const devices = isObject(from['devices']) ? from['devices'] : {}
  return {
    endsMs: time(from, 'ends_at'),
    ...(from['state'] === 'booked' ? { startsMs: time(from, 'starts_at') } : {}),
    address: text(from, 'machine_address'),
    labels: texts(from, 'labels'),
    where: texts(from, 'where'),
    notWith: texts(from, 'not_with'),
    devices: Object.keys(devices).map((kind) => `${kind}=${texts(devices, kind).join(',')}`).join(' '),
    whole: from['whole_machine'] === true,
    reserved: from['reserved'] === true,
    held: from['held'] === true,
    limitMs: time(from, 'limit_at'),
    revokedBy: text(from, 'revoked_by'),
    endReason: text(from, 'end_reason'),
    replacedBy: text(from, 'replaced_by'),
    fixedEnd: from['fixed_end'] === true,
    formerEndMs: from['formerly_endless'] === true ? Infinity : time(from, 'former_end_at'),
    missed: from['missed'] === true,
    maintenance: from['maintenance'] === true,
    guests: texts(from, 'guests'),
    offeredTo: text(from, 'offered_to'),
  }
}

export function vmOf(from: Json): Vm {
  const millicores = numberOrNull(from, 'reserved_millicores')
  return {
    id: text(from, 'id'),
    name: text(from, 'name'),
    region: text(from, 'region'),
    machine: text(from, 'machine'),
    cores: number(from, 'cores'),
    reservedCores: millicores === null ? null : millicores / 1000,
    memory: number(from, 'memory'),
    state: text(from, 'state'),
    slice: text(from, 'slice'),
    createdMs: time(from, 'created'),
    destroyedMs: time(from, 'destroyed'),
    subject: text(from, 'subject'),
    release: releaseOf(from),
    program: from['want'] === undefined ? null : programOf(from),
    unobserved: from['reason'] === 'host',
    terms: termsOf(from),
  }
}

export interface VmPage {
  readonly vms: Vm[]
  readonly unreachable: string[]
  /** The nodes of those slices. */
  readonly absent: string[]
  readonly more: boolean
}

/** All VMs that are not destroyed, up to `max`; with `subject`, only that user's. */
export async function listVms(max: number, subject = ''): Promise<VmPage> {
  const vms: Vm[] = []
  const unreachable = new Set<string>()
  const answers: Json[] = []
  let after = ''
  for (;;) {
    const answer = await ask('GET', `/v1/vms?limit=500${subject && `&subject=${encodeURIComponent(subject)}`}${after === '' ? '' : `&after=${encodeURIComponent(after)}`}`)
    const page = Array.isArray(answer['vms']) ? answer['vms'] : []
    for (const one of page) {
      if (isObject(one)) {
        vms.push(vmOf(one))
      }
    }
    answers.push(answer)
    const gone = Array.isArray(answer['unreachable']) ? answer['unreachable'] : []
    for (const one of gone) {
      unreachable.add(String(one))
    }
    const next = answer['next']
    const more = (typeof next === 'string' && next !== '') || (typeof next === 'number' && next > 0)
    if (!more || vms.length >= max) {
      return { vms, unreachable: [...unreachable], absent: absentOf(...answers), more }
    }
    after = String(next)
  }
}

export async function oneVm(id: string): Promise<Vm> {
  const answer = await ask('GET', `/v1/vms/${encodeURIComponent(id)}`)
  return vmOf(isObject(answer['vm']) ? answer['vm'] : answer)
}

/** Answers at once: the VM is on its way there. */
export async function wantVm(id: string, what: 'start' | 'stop' | 'restart'): Promise<Vm> {
  return vmOf(await ask('POST', `/v1/vms/${encodeURIComponent(id)}/${what}`))
}

export async function deleteLog(id: string): Promise<void> {
  await ask('DELETE', `/v1/vms/${encodeURIComponent(id)}/logs`)
}

export interface Sample {
  readonly timeMs: number
  /** In use since the sample before. */
  readonly cores: number
  /** Bytes. */
  readonly memory: number
}
export interface Stats {
  /** The program; 0: it does not run. */
  readonly startedMs: number
  readonly processes: number
  /** Bytes below /data; 0: not known yet. */
  readonly disk: number
  /** The newest, in order of time. */
  readonly samples: readonly Sample[]
}

/** What a VM takes; its host keeps STATS_MAX samples, one a second. */
export const STATS_MAX = 300
export async function vmStats(id: string, limit: number): Promise<Stats> {
  const answer = await ask('GET', `/v1/vms/${encodeURIComponent(id)}/stats?limit=${limit}`)
  const samples = Array.isArray(answer['samples']) ? answer['samples'].filter(isObject) : []
  return {
    startedMs: time(answer, 'started'),
    processes: number(answer, 'processes'),
    disk: number(answer, 'disk'),
    samples: samples.map((one) => ({ timeMs: time(one, 'time'), cores: number(one, 'cores'), memory: number(one, 'memory') })),
  }
}

/** What Flylight itself wrote into a VM's log, line by line; nothing if the log cannot be read. */
export async function vmSaid(id: string): Promise<string[]> {
  try {
    const response = await fetch(apiUrl(`/v1/vms/${encodeURIComponent(id)}/logs?from=fly`), { cache: 'no-store' })
    return response.ok ? (await response.text()).split('\n') : []
  } catch {
    return []
  }
}

export interface Host {
  /** "amd64", "arm64", or "": not known, like the model. */
  readonly arch: string
  readonly model: string
  readonly cores: number
  readonly load: number
  /** Bytes, like the next. */
  readonly memory: number
  readonly memoryFree: number
  /** 0: not measured. */
  readonly disk: number
  readonly diskFree: number
  readonly uptimeS: number
  readonly runtimes: readonly { readonly name: string; readonly version: string }[]
}

export interface MachineFacts {
  /** Null: no node runs on the machine, or none has reported. */
  readonly host: Host | null
  readonly isHost: boolean
  readonly care: Care | null
  readonly labels: readonly string[]
  readonly teams: readonly string[]
  readonly address: string
  readonly devices: string
  readonly cordonedBy: string
  readonly cordonReason: string
}

/** Null: the machine is gone. */
export async function factsOf(index: number): Promise<MachineFacts | null> {
  const answer = await ask('GET', `/v1/machines?reservations=false&limit=1${index > 0 ? `&after=${index - 1}` : ''}`)
  const machine: unknown = Array.isArray(answer['machines']) ? answer['machines'][0] : null
  if (!isObject(machine) || machine['index'] !== index) {
    return null
  }
  return {
    host: hostFrom(machine['host']),
    isHost: machine['is_host'] === true,
    care: careOf(machine),
    labels: texts(machine, 'labels'),
    teams: texts(machine, 'teams'),
    address: text(machine, 'address'),
    devices: devicesText(machine),
    cordonedBy: text(machine, 'cordoned_by'),
    cordonReason: text(machine, 'cordon_reason'),
  }
}

function hostFrom(from: unknown): Host | null {
  if (!isObject(from)) {
    return null
  }
  const runtimes = isObject(from['runtimes']) ? from['runtimes'] : {}
  return {
    arch: text(from, 'arch'),
    model: text(from, 'model'),
    cores: number(from, 'cores'),
    load: number(from, 'load'),
    memory: number(from, 'memory_bytes'),
    memoryFree: number(from, 'memory_free_bytes'),
    disk: number(from, 'disk_bytes'),
    diskFree: number(from, 'disk_free_bytes'),
    uptimeS: number(from, 'uptime_s'),
    runtimes: Object.keys(runtimes).map((name) => ({ name, version: text(runtimes, name) })),
  }
}

export interface Launched {
  readonly vm: Vm
  readonly key: string
  readonly replayed: boolean
  readonly tries: number
  readonly elapsedMs: number
  /** The keys of its conditions that no machine has. */
  readonly unknownKeys: readonly string[]
}

export interface Spec {
  readonly region: string
  /** Without cores, a useless machine shares the CPU. */
  readonly cores?: number
  /** Bytes. A whole machine has neither this nor cores. */
  readonly memory?: number
  readonly useless?: boolean
  readonly whole_machine?: boolean
  readonly reserved?: boolean
  readonly candidates?: readonly string[]
  readonly count?: number
  /** These two of a booking, in RFC 3339. */
  readonly starts_at?: string
  readonly ends_at?: string
  /** It accepts the offer of its candidate. */
  readonly take?: boolean
  /** It has no place in the line. */
  readonly newcomer?: boolean
  /** These as on the command line. */
  readonly name?: string
  readonly where?: string
  readonly devices?: string
  readonly labels?: string
  readonly ttl?: string
}

/** The same key again never makes a second VM. */
export async function launchVm(spec: Spec, key: string): Promise<Launched> {
  const answer = await ask('POST', '/v1/vms', { ...spec }, { 'Idempotency-Key': key })
  return {
    vm: vmOf(isObject(answer['vm']) ? answer['vm'] : {}),
    key: text(answer, 'key') || key,
    replayed: answer['replayed'] === true,
    tries: number(answer, 'tries'),
    elapsedMs: number(answer, 'elapsed_ms'),
    unknownKeys: texts(answer, 'unknown_keys'),
  }
}

/** The request may have succeeded: its answer is missing, cut off, or a proxy's error page. */
export function isLost(thrown: unknown): boolean {
  return thrown instanceof ApiError && /^(NO_ANSWER|NO_JSON|OUTCOME_UNKNOWN|HTTP_5\d\d)$/.test(thrown.code)
}

export async function destroyVm(id: string, reason: string): Promise<Vm> {
  const answer = await ask('DELETE', `/v1/vms/${encodeURIComponent(id)}${reason && `?reason=${encodeURIComponent(reason)}`}`)
  return vmOf(isObject(answer['vm']) ? answer['vm'] : {})
}

/** An addition counts once for each `key`. */
export async function extendVm(id: string, body: Json, key: string): Promise<{ vm: Vm; unchanged: boolean }> {
  const answer = await ask('POST', `/v1/vms/${encodeURIComponent(id)}/extend`, body, { 'Idempotency-Key': key })
  return { vm: vmOf(answer), unchanged: answer['unchanged'] === true }
}

export interface Limits {
  readonly perMinute: number
  /** Launches left in this minute for this address. */
  readonly left: number
  /** VMs in the whole cluster that launches through this dash may reach; 0: no limit. */
  readonly vmsMax: number
  readonly cooldownSuccessMs: number
  readonly cooldownFailureMs: number
}

export async function limits(): Promise<Limits> {
  const answer = await ask('GET', '/v1/limits')
  return {
    perMinute: number(answer, 'launches_per_minute'),
    left: number(answer, 'launches_left'),
    vmsMax: number(answer, 'vms_max'),
    cooldownSuccessMs: number(answer, 'cooldown_success_ms'),
    cooldownFailureMs: number(answer, 'cooldown_failure_ms'),
  }
}

/** 128 random bits. Not crypto.randomUUID: a page over plain http on a LAN does not have it. */
export function mintKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16))
  return 'page-' + Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

/** The index of the machine with this name; null: there is none. */
export async function findMachine(name: string): Promise<number | null> {
  let after = ''
  for (;;) {
    const answer = await ask('GET', `/v1/machines?reservations=false&limit=500&q=${encodeURIComponent(name)}${after}`)
    const page = Array.isArray(answer['machines']) ? answer['machines'] : []
    for (const one of page) {
      if (isObject(one) && one['name'] === name) {
        return number(one, 'index')
      }
    }
    const next = answer['next']
    if (typeof next !== 'string' || next === '') {
      return null
    }
    after = `&after=${encodeURIComponent(next)}`
  }
}
