import { expect, test } from 'vitest'
import { appOf, appsOf, withDatabasesBelow } from '../src/lib/apps'

const running = { name: 'a', state: 'running', desired: 2, healthy: 2, stopped: false, rollout: null, url: 'http://h:1/' }

test.each([
  [{}, 'ok', 'running'],
  [{ state: 'sleeping' }, 'idle', 'sleeping'],
  [{ state: 'degraded', healthy: 1 }, 'warn', 'degraded'],
  [{ state: 'failed', healthy: 0 }, 'bad', 'failed'],
  [{ state: 'updating', rollout: { release: 4 } }, 'busy', 'deploying release 4'],
  [{ state: 'stopped', stopped: true, desired: 0 }, 'idle', 'stopped'],
  [{ state: 'stopped', desired: 0 }, 'idle', 'scaled to 0'],
  [{ state: 'stopping', desired: 0 }, 'busy', 'stopping'],
  [{ state: 'from-a-newer-node' }, 'warn', 'from-a-newer-node'],
])('the state of %j', (more, tone, word) => {
  expect(appOf({ ...running, ...more }).look).toEqual({ tone, word })
})

test('only a web address becomes a link', () => {
  expect(appOf(running).url).toBe('http://h:1/')
  expect(appOf({ ...running, url: 'javascript:alert(1)' }).url).toBe('')
  expect(appOf({ ...running, url: 'tcp://h:1', port_url: 'tcp://h:1' }).url).toBe('')
  expect(appOf({ ...running, url: null, port_url: 'http://h:2/' }).url).toBe('http://h:2/')
  expect(appOf({ ...running, port: 2, published: [{ port: 53, protocol: 'udp' }] }).ports).toBe('port 2, publishes 53/udp')
})

test('an app says whether it survives the loss of a host', () => {
  const lost = { host_loss: { survives: false, cause: 'volume a has no standby', note: null } }
  expect(appOf(running).hostLoss).toBe('')
  expect(appOf({ ...running, host_loss: { survives: true } }).hostLoss).toBe('Survives the loss of a host.')
  expect(appOf({ ...running, ...lost }).hostLoss).toContain('has no standby')
})

test('apps that need attention come first', () => {
  const list = [{ name: 'b' }, { name: 'd', state: 'failed' }, { name: 'a', state: 'stopped' }, { name: 'c', state: 'unknown' }]
  expect(appsOf({ list: list.map((one) => ({ ...running, ...one })) }).map((app) => app.name)).toEqual(['d', 'c', 'a', 'b'])
})

test('a database stands below its app, and stays in the list without it', () => {
  const apps = [{ name: 'db', database_of: 'shop' }, { name: 'lone', database_of: 'absent' }, { name: 'shop' }, { name: 'wiki' }]
  expect(withDatabasesBelow(apps.map((one) => appOf({ ...running, ...one }))).map((one) => one.name)).toEqual(['lone', 'shop', 'db', 'wiki'])
})
