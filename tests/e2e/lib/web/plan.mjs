/* plan - ana in Berlin and ben in Tokyo plan their week, and share a board. KEY_FILE is a private key beside its .pub. */
import { readFileSync } from 'node:fs'
import { dialogOf, fill, lane, lookAtBoth, press, shows, submit } from './forms.mjs'
import { browser, check, failed, order, page, signIn, token, until, url } from './lib.mjs'

const HOUR_MS = 3_600_000
const [BERLIN, TOKYO] = ['Europe/Berlin', 'Asia/Tokyo']
const iso = (ms) => new Date(ms).toISOString()
/** The value of a datetime-local field. */
const local = (ms, timeZone) => new Date(ms).toLocaleString('sv', { timeZone }).slice(0, 16).replace(' ', 'T')
const clock = (ms, zone) => local(ms, zone).slice(-5)
const dayText = (ms, timeZone) => ['weekday', 'day', 'month'].map((part) => new Date(ms).toLocaleString('en-US', { timeZone, [part]: part === 'day' ? 'numeric' : 'short' })).join(' ')
/** Read once, because midnight may pass during the script. */
const DAY_MS = new Date(Date.now() + 72 * HOUR_MS).setUTCHours(0, 0, 0, 0)
/** This hour of UTC, three days ahead. From 3 to 14, that is the same day in both zones. */
const ahead = (hour) => DAY_MS + hour * HOUR_MS

async function api(method, path, body, as = token) {
  const response = await fetch(url + path, { method, headers: { Authorization: `Bearer ${as}`, 'Idempotency-Key': crypto.randomUUID(), 'Content-Type': 'application/json' }, body: body && JSON.stringify(body) })
  const answer = await response.json()
  check(response.ok, `${method} ${path}: ${JSON.stringify(answer)}`)
  return answer
}
const take = async (machine, terms, as) => (await api('POST', '/v1/vms', { region: 'any', whole_machine: true, candidates: [machine], ...terms }, as)).vm
const book = (machine, fromMs, toMs, name, as) => take(machine, { starts_at: iso(fromMs), ends_at: iso(toMs), name }, as)
const booked = async (name) => (await api('GET', '/v1/vms?state=booked')).vms.filter((vm) => vm.name === name)
const hasTimes = (vm, fromMs, toMs) => Date.parse(vm.starts_at) === fromMs && Date.parse(vm.ends_at) === toMs
const isInView = (locator) => locator.first().evaluate((one) => {
  const { left, top, width, height } = one.getBoundingClientRect()
  return one.contains(document.elementFromPoint(left + width / 2, top + height / 2))
})

async function refuses(one, words) {
  await dialogOf(one).locator('[data-submit]').click()
  await shows(one, 'dialog[open] [role="alert"]', words)
}
async function accept(one, offer) {
  await dialogOf(one).locator('[data-offers]').getByRole('button', { name: offer }).click()
  await dialogOf(one).waitFor({ state: 'detached' })
}
async function find(one, from, to) {
  await one.locator('[data-finder]').getByLabel(/^From/).fill(from)
  await one.locator('[data-finder]').getByLabel(/^Until/).fill(to)
  await press(one, 'Find free machines')
}

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser()
try {
  step('a mistyped invite code is not called a token')
  const [ana, ben] = await Promise.all([BERLIN, TOKYO].map((zone) => page(chrome, { width: 1440, height: 900, scheme: 'light', zone })))
  const [anaToken, benToken] = await Promise.all(['ana', 'ben'].map(async (user) => (await api('POST', '/v1/login', { invite: (await api('POST', '/v1/invites', { subject: user })).invite })).token))
  await ana.goto(url)
  await ana.locator('#token').fill('fly-invte-1.abc')
  await ana.keyboard.press('Enter')
  await shows(ana, '#token-error', 'neither an invite code')
  await signIn(ana, anaToken, '/reservations')
  await signIn(ben, benToken, '/reservations')

  step("a team's machine shows its team, and is offered only to members")
  await api('POST', '/v1/teams/fw/add', { users: ['ben'] })
  await shows(ana, lane('fw-1'), /Team fw.*only for its team/s)
  check((await ana.locator(lane('fw-1')).getByRole('button').count()) === 0, "another team's machine is offered")

  step('a period shows what is free then, and books several by condition and count')
  await book('pi-1', ahead(11), ahead(13), 'exam')
  await ana.getByLabel('Find a machine').fill('board=rpi4')
  await find(ana, local(ahead(10), BERLIN), local(ahead(12), BERLIN))
  await shows(ana, '[data-found]', `11 machines are free ${dayText(ahead(10), BERLIN)} ${clock(ahead(10), BERLIN)} to ${clock(ahead(12), BERLIN)}`)
  check((await ana.locator(lane('pi-1')).count()) === 0, 'a booked machine is listed as free')
  await shows(ana, '[data-days]', dayText(ahead(10), BERLIN))
  await lookAtBoth(ana, 'plan-period')
  await ben.goto(ana.url())
  await shows(ben, '[data-found]', `${clock(ahead(10), TOKYO)} to ${clock(ahead(12), TOKYO)}`)
  await press(ana, 'Book one or several…')
  await fill(ana, { Name: 'class', 'How many': '12' })
  await refuses(ana, /pi-1 is booked by admin/)
  await shows(ana, '[data-offers]', new RegExp(`Only 11 machines.*All 12 are free from .*${clock(ahead(13), BERLIN)}`, 's'))
  await lookAtBoth(ana, 'plan-group-refused')
  await fill(ana, { 'How many': '3' })
  await dialogOf(ana).locator('[data-offers]').waitFor({ state: 'detached' })
  await submit(ana)
  await shows(ana, '[data-own] [data-booking]', /class\s*on pi-\d+, pi-\d+ and pi-\d+/)
  await shows(ben, '[data-found]', '8 machines are free')
  check((await booked('class')).every((vm) => hasTimes(vm, ahead(10), ahead(12))), "the class is not at the time of ana's zone")

  step('the group moves, and gets a guest')
  await press(ana, 'Move class')
  await fill(ana, { From: local(ahead(11), BERLIN) })
  await submit(ana)
  await shows(ana, '[data-own] [data-booking]', `${clock(ahead(11), BERLIN)} to ${clock(ahead(13), BERLIN)}`)
  check((await booked('class')).filter((vm) => hasTimes(vm, ahead(11), ahead(13))).length === 3, 'not all three have moved, with their length')
  await press(ana, 'Guests of class')
  await fill(ana, { Users: 'ben' })
  await submit(ana)
  await shows(ben, '[data-own] [data-booking]', new RegExp(`${clock(ahead(11), TOKYO)} to ${clock(ahead(13), TOKYO)} · You are ana's guest`))

  step('a gap on a phone stays a booking when devices are typed')
  await ana.goto(`${url}/reservations`)
  await ben.goto(`${url}/reservations`)
  await shows(ana, lane('gpu-1'), 'gpu=a100 rack=1 · 4 × gpu')
  await ana.setViewportSize({ width: 390, height: 800 })
  await ana.locator(`${lane('gpu-1')} [data-gap]`).click()
  await fill(ana, { Devices: 'gpu=2', Name: 'train' })
  await shows(ana, 'dialog[open] h2', 'Book gpu-1')
  await submit(ana)
  check(Date.parse((await booked('train'))[0]?.starts_at) > Date.now() + 48 * HOUR_MS, 'the booking is not where the user has pointed')
  await ana.setViewportSize({ width: 1440, height: 900 })

  step('a time that touches a booking is refused with the cleaning, and one press takes the time that works')
  await book('rig-1', ahead(5), ahead(7), 'first')
  await press(ben, 'Reserve rig-1')
  await dialogOf(ben).getByLabel('Book it for a later time').check()
  await fill(ben, { From: local(ahead(7), TOKYO), Until: local(ahead(9), TOKYO), Name: 'second' })
  await refuses(ben, `${clock(ahead(5), TOKYO)} to ${clock(ahead(7), TOKYO)}`)
  await shows(ben, '[data-offers]', /16:10, which leaves 10 min for a cleaning/)
  await lookAtBoth(ben, 'plan-refused')
  await accept(ben, /^Book .*16:10 to 18:00/)
  check(hasTimes((await booked('second'))[0], ahead(7) + HOUR_MS / 6, ahead(9)), 'the offer has booked another time')

  step('a search takes a machine that fits, and a machine that is booked soon offers a shorter time')
  const soonMs = new Date(Date.now() + 2 * HOUR_MS).setUTCSeconds(0, 0)
  for (const machine of ['pi-1', 'pi-10', 'pi-11']) {
    await book(machine, soonMs, soonMs + HOUR_MS, 'soon')
  }
  await ben.getByLabel('Find a machine').fill('pi-1')
  await press(ben, 'Reserve a machine…')
  await fill(ben, { Name: 'fits' })
  await submit(ben)
  await shows(ben, '[data-own] [data-vm]', 'fits on pi-12')
  await press(ben, 'Reserve pi-10')
  await fill(ben, { Name: 'brief' })
  await refuses(ben, 'pi-10 is booked by admin')
  await accept(ben, new RegExp(`^Reserve until .*${clock(soonMs, TOKYO)}`))
  await shows(ben, '[data-own] [data-vm]', /brief on pi-10.*1 h 5\d min left/s)

  step("an extension into a booking is refused in the user's zone, and the form starts anew")
  await press(ben, 'Extend brief')
  await fill(ben, { 'New end': '9h' })
  await refuses(ben, new RegExp(`pi-10 is booked by admin for .*${clock(soonMs, TOKYO)} to .*${clock(soonMs + HOUR_MS, TOKYO)}\\.`))
  await press(ben, 'Cancel')
  await press(ben, 'Extend brief')
  check((await dialogOf(ben).getByLabel('New end').inputValue()) === '4h', 'Extend keeps what was typed last')
  await press(ben, 'Cancel')

  step('a waiter has an expected start, and the holder sees who waits')
  await press(ana, 'Reserve pi-12')
  await fill(ana, { Name: 'night', 'Ends after': '5s' })
  await submit(ana)
  await shows(ana, '[data-request]', /Expected start: .*\d\d:\d\d/)
  await shows(ben, '[data-own] [data-awaited]', 'ana waits for pi-12')
  await ben.getByLabel('Find a machine').fill('')
  await shows(ben, '[data-line]', /ana wants.*Expected start/s)
  await lookAtBoth(ben, 'plan-week')

  step('a reservation that has passed a waiter says that it cannot be extended')
  await take('gpu-1', { whole_machine: false, devices: 'gpu=1', ttl: '1h', name: 'first-share' })
  const waiter = await api('POST', '/v1/detached', { launch: { region: 'any', devices: 'gpu=4', ttl: '1h' }, wait: '2h' })
  await shows(ben, '[data-line]', /admin wants the devices gpu=4\s*Expected start/)
  await press(ben, 'Reserve gpu-1')
  await fill(ben, { Name: 'filler', 'Ends after': '20m' })
  await submit(ben)
  await shows(ben, '[data-own] [data-vm]', /filler on gpu-1.*cannot be extended/s)
  await api('DELETE', `/v1/detached?key=${waiter.detached.key}`)
  for (const vm of (await api('GET', '/v1/vms?machine=gpu-1')).vms) {
    await api('DELETE', `/v1/vms/${vm.id}`)
  }

  step('a turn that came and went leaves a row for days, which stays dismissed')
  await ana.goto('about:blank')
  await press(ben, 'Release fits')
  await press(ben, 'Release')
  await until("the turn's end", async () => (await api('GET', '/v1/history?owner=ana&type=vm_destroyed')).changes.length > 0)
  const later = await page(chrome, { zone: BERLIN })
  await later.clock.install({ time: Date.now() + 26 * HOUR_MS })
  await signIn(later, anaToken, '/reservations')
  await shows(later, '[data-ended]', /night on pi-12\s*Your turn came at .*because its time was up/)
  await press(later, 'Dismiss night')
  await Promise.all([later.waitForResponse((response) => response.url().includes('/v1/history?owner=ana')), later.reload()])
  await shows(later, '[data-own] [data-booking]', 'class')
  check((await later.locator('[data-ended]').count()) === 0, 'a dismissed row has come back')
  await later.context().close()

  step('SSH keys, of which a private one never leaves the browser, and the command of a reservation')
  await ana.goto(`${url}/reservations`)
  await ana.locator('[data-own]').getByRole('link', { name: 'Your SSH keys' }).click()
  const sent = []
  ana.on('request', (request) => sent.push(request.postData() ?? ''))
  await press(ana, 'Add a key…')
  await fill(ana, { 'Public key': readFileSync(process.env.KEY_FILE, 'utf8') })
  await refuses(ana, 'private key')
  check(!sent.some((body) => body.includes('PRIVATE')), 'a private key was sent')
  await dialogOf(ana).getByLabel('Or its file').setInputFiles(`${process.env.KEY_FILE}.pub`)
  await until('the file', async () => (await dialogOf(ana).locator('textarea').inputValue()).startsWith('ssh-ed25519'))
  await submit(ana)
  await shows(ana, '[data-keys]', /ana@laptop.*SHA256:/s)
  await ana.getByLabel('Your account').fill('lab')
  await lookAtBoth(ana, 'plan-keys')
  await press(ana, 'Remove ana@laptop')
  await submit(ana)
  await shows(ana, '[data-keys]', 'You have none')
  await take('gpu-1', { ttl: '2h', name: 'model' }, anaToken)
  await ana.goto(`${url}/reservations`)
  await shows(ana, '[data-own] [data-vm]', 'ssh -p 2222 lab@10.0.1.2')

  step('an address that is no host is not offered as a command')
  const power = await take('pdu-1', { ttl: '1h', name: 'power' }, anaToken)
  await shows(ana, `[data-vm="${power.id}"] [data-address]`, '<b>pdu</b>;reboot')
  check((await ana.locator(`[data-vm="${power.id}"] code`).count()) === 0, 'free text is shown as a command')

  step('an idle reservation gets its former end back, also after a refusal, and its notice goes')
  for (const [machine, terms, offer] of [['pi-5', {}, 'Keep it without an end'], ['pi-6', { ttl: '9h' }, /^Keep it until/]]) {
    const idle = await take(machine, { ...terms, name: 'dozing' }, benToken)
    await order('find_idle', machine, idle.id)
    await shows(ben, '[data-notice]', `Your reservation of ${machine} seems idle`)
    await press(ben, 'Extend dozing')
    await fill(ben, { 'New end': 'soon' })
    await refuses(ben, 'must be a duration')
    await lookAtBoth(ben, 'plan-idle')
    await accept(ben, offer)
    await ben.locator('[data-notice]', { hasText: machine }).waitFor({ state: 'detached' })
    const endOf = (vm) => Date.parse(vm.ends_at) || 0
    const [kept] = (await api('GET', `/v1/vms?machine=${machine}`)).vms
    check(Math.abs(endOf(kept) - endOf(idle)) < HOUR_MS / 60, `it ends at ${kept.ends_at}, and not at ${idle.ends_at}`)
    await api('DELETE', `/v1/vms/${idle.id}`, undefined, benToken)
    await ben.locator(`[data-vm="${idle.id}"]`).waitFor({ state: 'detached' })
  }

  step('a hand-over, whose notice and the axis stay in view')
  await ben.setViewportSize({ width: 1440, height: 500 })
  await ben.locator(lane('rig-1')).scrollIntoViewIfNeeded()
  await press(ana, 'Give model')
  await fill(ana, { User: 'ben' })
  await lookAtBoth(ana, 'plan-give')
  await submit(ana)
  await shows(ben, '[data-notice]', 'ana offers you gpu-1')
  await until('the notice and the axis in view', async () => (await isInView(ben.locator('[data-notice]'))) && isInView(ben.locator('[data-days]')))
  await ben.setViewportSize({ width: 1440, height: 900 })
  await ben.getByRole('link', { name: 'ana offers you gpu-1' }).click()
  await shows(ben, '[data-facts]', /Offered to\s*ben/)
  await lookAtBoth(ben, 'plan-offer')
  check((await ben.getByRole('button', { name: 'Release…' }).count()) === 0, "a user is offered to release another's reservation")
  await press(ben, 'Take gpu-1')
  await submit(ben)
  await shows(ben, '[data-facts]', /Owner\s*ben/)
  await shows(ana, '[data-ended]', /model on gpu-1.*because ben took it over/s)

  step("all of a machine's bookings can be found, and a long list is folded")
  const LONG = 'a-very-long-name-for-the-weekly-exercise-of-the-second-year'
  for (let day = 1; day <= 6; day++) {
    await book('pi-9', ahead(24 * day + 5), ahead(24 * day + 8), day === 1 ? LONG : `week-${day}`, anaToken)
  }
  const last = await book('pi-9', ahead(24 * 20), ahead(24 * 21), 'last', benToken)
  await shows(ana, '[data-fold]', 'Show all 8 bookings')
  await lookAtBoth(ana, 'plan-many')
  await ana.getByLabel('Find a machine').fill('last')
  await shows(ana, '[data-sums]', 'of 1 machine')
  await ana.locator(lane('pi-9')).getByRole('link', { name: /later bookings/ }).click()
  await shows(ana, '[data-bookings]', /week-6.*last\s*on pi-9.*by ben/s)
  await lookAtBoth(ana, 'plan-machine')
  await ana.goto(`${url}/machine/fw-1`)
  await shows(ana, '[data-teams]', 'fw')
  await shows(ana, '[data-bookings]', 'Nobody has booked it')
  check((await ana.locator('[data-reserve]').count()) === 0, "another team's machine is offered on its page")
  await ben.goto(`${url}/machine/fw-1`)
  await ben.locator('[data-reserve]').waitFor()

  step('a cancelled booking is worded as one')
  await ben.goto(`${url}/vm/${last.id}`)
  await shows(ben, '[data-state]', 'booked')
  await api('DELETE', `/v1/vms/${last.id}?reason=exam`)
  await shows(ben, 'main', new RegExp(`never started.*Planned start\\s*${dayText(ahead(24 * 20), TOKYO)}.*Cancelled.*because admin cancelled it: exam`, 's'))
  await lookAtBoth(ben, 'plan-cancelled')

  step('a refused request for several machines leaves no rows of ends')
  await take('pi-4', { ttl: '1h' })
  await ben.goto(`${url}/reservations?q=board%3Drpi4`)
  await press(ben, 'Reserve a machine…')
  await fill(ben, { Name: 'all', 'How many': '12', 'Ends after': '10m' })
  await dialogOf(ben).getByLabel('If it is taken').uncheck()
  await refuses(ben, /\w/)
  await ben.reload()
  await shows(ben, '[data-ended]', /last on pi-9.*admin cancelled it/s)
  check((await ben.locator('[data-ended]', { hasText: /all on pi-/ }).count()) === 0, 'machines that the user never had have ended')

  step('a change of daylight time has its own hours, a skipped or repeated one is refused, and a period across it has its true length')
  await ana.goto(`${url}/reservations?from=2099-03-26T23:00:00Z`)
  await press(ana, 'Sun 29 Mar')
  await ana.locator('[data-days]', { hasText: 'Fri' }).waitFor({ state: 'detached' })
  const sixAt = await ana.locator('[data-hours] span', { hasText: '06:00' }).evaluate((one) => Number(one.style.getPropertyValue('--from')))
  check(Math.abs(sixAt - 5 / 23) < 1e-6, `06:00 is at ${sixAt} of a day of 23 hours`)
  await find(ana, '2099-03-29T02:30', '2099-03-29T05:00')
  await shows(ana, '[data-finder] [role="alert"]', 'skips or repeats 02:30')
  await press(ana, 'Reserve pi-8')
  await dialogOf(ana).getByLabel('Book it for a later time').check()
  await fill(ana, { From: '2099-10-25T01:00', Until: '2099-10-25T02:15' })
  await refuses(ana, 'skips or repeats 02:15')
  await fill(ana, { Until: '2099-10-25T04:00' })
  // In summer, no change is near enough to be booked, so the request stands for the booking.
  await ana.route('**/v1/vms', (route) => route.fulfill({ status: 409, json: {} }), { times: 1 })
  const [asked] = await Promise.all([ana.waitForResponse('**/v1/vms').then((response) => response.request()), dialogOf(ana).locator('[data-submit]').click()])
  check(hasTimes(asked.postDataJSON(), Date.parse('2099-10-24T23:00Z'), Date.parse('2099-10-25T03:00Z')), `the page has asked for ${asked.postData()}`)

  step('a form keeps what was typed through a restart, and the page follows again')
  await ana.goto(`${url}/reservations`)
  await press(ana, 'Reserve pi-8')
  await dialogOf(ana).getByLabel('Book it for a later time').check()
  await fill(ana, { From: local(ahead(29), BERLIN), Name: 'patient' })
  await order('restart')
  await until('the restarted node', () => api('GET', `/v1/candidates?starts_at=${iso(ahead(29))}&ttl=1h`).then(({ machines }) => machines > 0, () => false))
  await book('pi-7', ahead(29), ahead(30), 'after')
  await shows(ana, `${lane('pi-7')} [data-booked]`, 'after')
  await submit(ana)
  await until('the new booking in view', () => isInView(ana.locator('[data-own] [data-booking]', { hasText: 'patient' })))
  check(hasTimes((await booked('patient'))[0], ahead(29), ahead(33)), 'the form has lost its times')

  const wrong = [ana, ben].flatMap((one) => one.wrong).filter((words) => !/status of 400 .*\/extend|status of 50[34]|ERR_CONNECTION|ERR_EMPTY|WebSocket/.test(words))
  check(wrong.length === 0, `the pages have complained: ${wrong}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
