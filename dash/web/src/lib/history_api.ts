/*
 * history_api - reads GET /v1/history.
 */
import type { Change } from '../core/types'
import type { Incomplete } from './absent'
import { ask, careOf, isObject, number, objects, text, texts, time, type Json } from './api'
import type { Page } from './history'

/** "fpga 0, gpu 2,3" */
function devicesOf(from: Json): string {
  const devices = isObject(from['devices']) ? from['devices'] : {}
  return Object.keys(devices).map((kind) => `${kind} ${texts(devices, kind).join(',')}`).join(', ')
}

function changeOf(from: Json): Change {
  return {
    slice: text(from, 'slice'),
    seq: number(from, 'seq'),
    type: text(from, 'type'),
    timeMs: time(from, 'time'),
    vm: text(from, 'vm'),
    name: text(from, 'name'),
    machine: text(from, 'machine'),
    region: text(from, 'region'),
    cores: number(from, 'cores'),
    memory: number(from, 'memory_bytes'),
    state: text(from, 'state'),
    by: text(from, 'by'),
    kind: text(from, 'kind'),
    startsMs: time(from, 'starts_at') || undefined,
    careOutput: careOf({ care: from['machine_care'] })?.output || undefined,
    otherUser: text(from, 'access_user') || undefined,
    ...(from['end_reason'] === undefined ? {} : { endReason: text(from, 'end_reason') }),
    ...(from['cordon_reason'] === undefined ? {} : { cordonReason: text(from, 'cordon_reason') }),
    ...(from['ends_at'] === undefined ? {} : { endsMs: time(from, 'ends_at') }),
    ...(from['end_cause'] === undefined ? {} : { endCause: text(from, 'end_cause') }),
    ...(from['reserved'] === true ? { reservation: { owner: text(from, 'owner'), devices: devicesOf(from) } } : {}),
  }
}

/**
 * A page of what happened. The edge looks at a part of the history for each request, so this goes on until it has
 * `atLeast` changes, or `isWanted` fails.
 */
export async function history(about: Readonly<Record<string, string>>, atLeast = 1, isWanted = () => true): Promise<Page> {
  const query = new URLSearchParams(Object.entries(about).filter(([, value]) => value !== ''))
  const changes: Change[] = []
  const members: Json[] = []
  const partial: Incomplete[] = []
  for (;;) {
    const answer = await ask('GET', `/v1/history?${query.toString()}`)
    const next = text(answer, 'next')
    changes.push(...objects(answer, 'changes').map(changeOf))
    members.push(...objects(answer, 'members'))
    if (texts(answer, 'unreachable').length > 0) {
      partial.push(answer)
    }
    if (changes.length >= atLeast || next === '' || !isWanted()) {
      const nodes = members.map((one) => ({ name: text(one, 'name'), type: text(one, 'type'), timeMs: time(one, 'time') }))
      return { changes, next, nodes, partial }
    }
    query.set('before', next)
  }
}
