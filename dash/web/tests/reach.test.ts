import { expect, test } from 'vitest'
import { appLink, reachable } from '../src/lib/reach'

test.each([
  ['127.0.0.1', 'http://shop.localhost:7480/', true],
  ['10.0.0.1', 'http://shop.localhost:7480/', false],
  ['10.0.0.1', 'http://127.0.0.2:20001/', false],
  ['10.0.0.1', 'http://[::1]:20001/', false],
  ['10.0.0.1', 'http://shop.local/', false],
  ['ada.local', 'http://shop.local/', true],
  ['nas', 'http://192.168.1.4:20001/', true],
  ['100.101.0.1', 'http://100.64.0.9:20001/', true],
  ['203.0.113.4', 'http://172.31.0.4:20001/', false],
  ['203.0.113.4', 'http://172.32.0.4:20001/', true],
  ['[2001:db8::1]', 'http://[fd00::4]:20001/', false],
  ['dash.example.org', 'http://shop.internal/', false],
  ['dash.example.org', 'https://10.shop.example.org/', true],
  ['127.0.0.1', 'http://[', false],
  ['127.0.0.1', 'javascript:alert(1)', false],
])('a page at %s and the link %s', (here, url, opens) => {
  expect(reachable([url], here)).toBe(opens ? url : '')
})

const app = { url: 'http://shop.localhost:7480/', lanUrl: 'http://shop.local/', portUrl: 'http://10.0.0.1:27000/', portIsOpen: true }

test.each([
  ['10.0.0.2', {}, app.portUrl],
  ['ada.local', {}, app.lanUrl],
  ['localhost', {}, app.portUrl],
  ['localhost', { portUrl: 'http://127.0.0.1:27000/' }, app.url],
  ['ada.local', { url: 'https://shop.example.org/' }, 'https://shop.example.org/'],
  ['203.0.113.4', {}, 'http://203.0.113.4:27000/'],
  ['203.0.113.4', { portIsOpen: false }, ''],
  ['10.0.0.2', { portUrl: 'http://127.0.0.1:27000/' }, ''],
  ['203.0.113.4', { portUrl: 'tcp://10.0.0.1:27000' }, ''],
])('a page at %s links to an app with %j', (here, more, link) => {
  expect(appLink({ ...app, ...more }, here)).toBe(link)
})
