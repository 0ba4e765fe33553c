/* waiting - a place that outlasts its page, notices on every page, and bookings in the timeline. */
import { dialogOf, fill, lane, lookAtBoth, press, shows, submit } from './forms.mjs'
import { browser, check, failed, page, signIn, token, until, url } from './lib.mjs'

const HOUR_MS = 3_600_000
const inHours = (hours) => new Date(Date.now() + hours * HOUR_MS).toISOString()

/** As the admin. */
async function api(method, path, body) {
  const response = await fetch(url + path, { method, headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' }, body: body && JSON.stringify(body) })
  const answer = await response.json()
  check(response.ok, `${method} ${path}: ${JSON.stringify(answer)}`)
  return answer
}
const take = (machine, terms) => api('POST', '/v1/vms', { region: 'any', whole_machine: true, candidates: [machine], ...terms })

let now = 'a request waits through a reload'
const chrome = await browser()
try {
  const ana = await page(chrome, { width: 1440, height: 900, scheme: 'light' })
  await signIn(ana, process.env.ANA_TOKEN)
  const held = await take('m1', { ttl: '2h' })
  await ana.goto(`${url}/reservations`)
  await press(ana, 'Reserve m1')
  await fill(ana, { Name: 'bench' })
  await submit(ana)
  await shows(ana, '[data-request]', 'Number 1 in line')
  await ana.reload()
  await shows(ana, '[data-request]', 'Number 1 in line')
  await lookAtBoth(ana, 'waiting')

  now = 'the turn comes while no page is open, and another page and the title tell of it'
  await ana.goto('about:blank')
  await api('DELETE', `/v1/vms/${held.vm.id}`)
  await until('the turn', async () => (await api('GET', '/v1/vms')).vms.some((vm) => vm.name === 'bench'))
  await ana.goto(`${url}/machines`)
  await shows(ana, '[data-notice]', 'Your turn on m1')
  await until('the title', async () => (await ana.title()).includes('Your turn on m1'))
  await lookAtBoth(ana, 'turn')
  await press(ana, 'Close the notice: Your turn on m1')
  await until('the plain title', async () => (await ana.title()).startsWith('Machines'))

  now = 'an open page tells of an end by somebody else'
  const [bench] = (await api('GET', '/v1/vms')).vms
  await api('DELETE', `/v1/vms/${bench.id}?reason=${encodeURIComponent('new <b>disk</b>')}`)
  await shows(ana, '[data-notice]', /admin ended your reservation of m1.*new <b>disk<\/b>/s)
  await press(ana, 'Close the notice: admin ended your reservation of m1')

  now = 'the timeline shows a booking, and a user books the gap before it'
  await ana.goto(`${url}/reservations?span=12+hours`)
  await take('m2', { ttl: '1h' })
  await take('m2', { starts_at: inHours(4), ends_at: inHours(7) })
  await shows(ana, `${lane('m2')} [data-booked]`, 'admin booked')
  await until('two gaps', async () => (await ana.locator(`${lane('m2')} [data-gap]`).count()) === 2)
  await ana.locator(`${lane('m2')} [data-gap]`).first().click()
  await fill(ana, { Name: 'demo' })
  await lookAtBoth(ana, 'book')
  await submit(ana)
  await shows(ana, '[data-own] [data-booking]', /demo on m2\s*Booked for/)
  await shows(ana, `${lane('m2')} [data-booked]`, 'ana booked')
  const booked = (await api('GET', '/v1/vms?state=booked')).vms.find((vm) => vm.name === 'demo')
  check(booked.starts_at > inHours(1.5) && booked.ends_at < inHours(4), `the booking is not where the user has pointed: ${JSON.stringify(booked)}`)
  await lookAtBoth(ana, 'bookings')

  now = 'a taken time is refused with its holder, and a booking has a page'
  await press(ana, 'Reserve m2')
  await dialogOf(ana).getByLabel('Book it for a later time').check()
  await dialogOf(ana).locator('[data-submit]').click()
  await shows(ana, 'dialog[open] .note.bad', /m2 is .*booked by/)
  await press(ana, 'Cancel')
  await ana.locator(`${lane('m2')} [data-booked]`).first().click()
  await shows(ana, 'main', /demo.*booked/is)
  await lookAtBoth(ana, 'booking')

  now = 'a user gives a booking up, and is told when another one begins'
  await ana.goto(`${url}/reservations`)
  await press(ana, 'Give up demo')
  await press(ana, 'Give up')
  await ana.locator('[data-own] [data-booking]').waitFor({ state: 'detached' })
  const answer = await fetch(`${url}/v1/vms`, {
    method: 'POST',
    headers: { Authorization: `Bearer ${process.env.ANA_TOKEN}`, 'Content-Type': 'application/json' },
    body: JSON.stringify({ region: 'any', whole_machine: true, candidates: ['m3'], starts_at: inHours(0.001), ends_at: inHours(1) }),
  })
  check(answer.ok, await answer.clone().text())
  await shows(ana, '[data-notice]', 'Your booking of m3 has begun')

  now = 'a user is told of a shortening, of a cordon on a booked machine, and of a cancelled booking'
  await api('POST', `/v1/vms/${(await answer.json()).vm.id}/extend`, { ttl: '30m' })
  await shows(ana, '[data-notices]', 'admin shortened your reservation of m3')
  const later = await fetch(`${url}/v1/vms`, {
    method: 'POST',
    headers: { Authorization: `Bearer ${process.env.ANA_TOKEN}`, 'Content-Type': 'application/json' },
    body: JSON.stringify({ region: 'any', whole_machine: true, candidates: ['m3'], starts_at: inHours(48), ends_at: inHours(50) }),
  })
  await api('POST', '/v1/machines/m3/cordon', { reason: 'dead <i>fan</i>' })
  await shows(ana, '[data-notices]', /Your booking of m3 for \w+ \d+ \w+ \d\d:\d\d is at risk.*dead <i>fan<\/i>/s)
  await api('DELETE', `/v1/vms/${(await later.json()).vm.id}`)
  await shows(ana, '[data-notices]', /admin cancelled your booking of m3 for \w+ \d+ \w+/)

  now = 'an admin has the webhook post the notices'
  const admin = await page(chrome, { width: 1440, height: 900, scheme: 'light' })
  await signIn(admin, token)
  await api('PUT', '/v1/webhook', { url: `${url}/hook` })
  await admin.goto(`${url}/settings`)
  await press(admin, 'Post them')
  await shows(admin, '[data-posts-notices]', 'are posted')
  check((await api('GET', '/v1/webhook')).notices, 'the cluster does not post them')
  await lookAtBoth(admin, 'posting')

  check(ana.wrong.length === 0, `the page has complained: ${ana.wrong}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
