/* Words about VMs: the same as flyrpc's, which tests/unit/client/lib/test_client_running.c holds. */
import { expect, test } from 'vitest'
import { vmOf } from '../src/lib/api'
import { word } from '../src/lib/format'
import { cpuText, whyText } from '../src/lib/status'

const ended = { want: 'run', memory: 1e9, state: 'failed', exit_code: null, signal: null, reason: null, restarts: 0 }

test.each([
  ['an allocation', { state: 'started' }, ''],
  ['an exit code', { ...ended, exit_code: 3 }, 'exit code 3'],
  ['a signal', { ...ended, signal: 9 }, 'killed by signal 9'],
  ['memory', { ...ended, signal: 9, reason: 'memory' }, 'killed: exceeded its 1 GB of memory'],
  ['memory, and it runs again', { ...ended, state: 'started', reason: 'memory' }, 'was killed: exceeded its 1 GB of memory'],
  ['host memory', { ...ended, reason: 'host_memory' }, 'was killed above its reservation when the host ran out of memory'],
  ['it runs again', { ...ended, state: 'started', exit_code: 3, restarts: 1 }, ''],
  ['it runs, and is not well', { ...ended, state: 'started', reason: 'unhealthy' }, 'the program does not answer its health check'],
  ['what only a newer node knows', { ...ended, reason: 'sulking' }, 'sulking'],
])('why: %s', (_, vm, why) => {
  expect(whyText(vmOf(vm))).toBe(why)
})

test.each([
  ['http://10.0.0.5:20001', 'http://10.0.0.5:20001'],
  ['javascript:alert(1)', ''],
  [null, ''],
])('a browser is sent to pages only: %s', (url, to) => {
  expect(vmOf({ ...ended, url }).program?.url).toBe(to)
})

test.each([
  [{ cores: 2 }, '2 cores'],
  [{ cores: 1, reserved_millicores: 0 }, 'shared CPU'],
  [{ cores: 1, reserved_millicores: 250 }, '0.25 cores'],
  [{ cores: 1, reserved_millicores: 1000 }, '1 core'],
])('the CPU of %o', (vm, text) => expect(cpuText(vmOf(vm))).toBe(text))

test.each([
  ['SIN', 'SIN'],
  ['S;ls', "'S;ls'"],
  ["a'$(b)", "'a'\\''$(b)'"],
  ['', "''"],
])('a word of a command: %s', (text, quoted) => expect(word(text)).toBe(quoted))
