/* truth - an admin and two users make the first guesses of newcomers, in a cluster with one host and no apps. */
import { spawn, spawnSync } from 'node:child_process'
import { choose, dialogOf, fill, HEADER, lane, lookAtBoth, press, shows, submit } from './forms.mjs'
import { browser, check, failed, order, page, signIn, token, until, url } from './lib.mjs'

const COLUMNS = `${HEADER},clean`
const LAB = [
  'big-01,FRA,10.0.1.1,24,128,gpu=h100 rack=3,gpu=4,',
  'dirty-01,FRA,10.0.4.1,4,8,board=dirty,,10m',
  ...Array.from({ length: 30 }, (_, i) => `pi-${i + 1},${i === 0 ? 'AMS' : 'FRA'},10.0.3.${i + 1},1,2,board=rpi4,,`),
]
const ADVICE = /--[a-z]|flyrpc|curl|candidates|\bttl\b/

function flyrpc(...words) {
  const ended = spawnSync('flyrpc', words, { encoding: 'utf8' })
  check(ended.status === 0, `flyrpc ${words.join(' ')}: ${ended.stderr}`)
  return ended.stdout
}

async function refuses(one, words) {
  await dialogOf(one).locator('[data-submit]').click()
  await shows(one, 'dialog[open] [role="alert"]', words)
  const said = await dialogOf(one).getByRole('alert').innerText()
  check(!ADVICE.test(said), `a page gives the advice of a command: ${said}`)
}

async function finds(one, search, names) {
  await one.getByLabel('Find a machine').fill(search)
  const rows = () => one.locator('[data-timeline] tbody tr').evaluateAll((all) => all.map((row) => row.dataset.machine).join())
  await until(`"${search}" to find ${names}`, async () => (await rows()) === names)
}

const isInView = (row) => row.evaluate((element) => element.getBoundingClientRect().top >= 0 && element.getBoundingClientRect().bottom <= innerHeight)

const host = JSON.parse(flyrpc('machines', '--json'))[0].name

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser()
try {
  const [admin, ana] = [await page(chrome, { width: 1440, height: 900 }), await page(chrome, { width: 390, height: 800 })]

  step('a cluster with only a host opens on the overview')
  await signIn(admin, token, '/')
  await shows(admin, '[data-verdict]', '1 machine is in the cluster')

  step('an upload: every bad row has its reason, and nothing outlasts its file or its dialog')
  await admin.goto(`${url}/machines`)
  await press(admin, 'Machines file…')
  await dialogOf(admin).getByLabel('Region of rows').selectOption('SIN')
  await press(admin, 'Cancel')
  await press(admin, 'Machines file…')
  check((await dialogOf(admin).getByLabel('Region of rows').inputValue()) === '', 'the region outlasts its dialog')
  await choose(admin, ['a,FRA,10.0.9.1,many,8,,,', 'b,FRA,10.0.9.2,4,lots,,,'], COLUMNS)
  await shows(admin, '[data-plan]', /Line 2: cores.*Line 3: memory/s)
  await refuses(admin, 'no errors')
  await choose(admin, LAB, COLUMNS)
  await shows(admin, '[data-plan]', 'big-01: FRA · 24 cores · 128 GB · 10.0.1.1 · gpu=h100 rack=3 · 4 × gpu')
  check((await dialogOf(admin).getByRole('alert').count()) === 0, 'an error stays under a valid plan')
  await submit(admin)
  await shows(admin, '[data-applied]', /32 machines added.*alpha has 32/s)

  step('a lab opens on Reservations, also on a phone, and the overview stays within reach')
  await signIn(ana, process.env.ANA_TOKEN, '/')
  await shows(ana, '.tabs [aria-current]', 'Reservations')
  await ana.locator('.tabs').getByRole('link', { name: 'Overview' }).click()
  await ana.reload()
  await shows(ana, '[data-verdict]', '33 machines')
  await ana.goto(`${url}/reservations`)
  await ana.setViewportSize({ width: 1440, height: 900 })

  step('the form follows the search, starts anew, and gives the devices that were asked for')
  await finds(ana, 'gpu=h100 rack=3', 'big-01')
  await press(ana, 'Reserve a machine…')
  check((await dialogOf(ana).getByLabel('Conditions').inputValue()) === 'gpu=h100,rack=3', 'the form ignores the conditions of the search')
  await fill(ana, { Name: 'forgotten' })
  await press(ana, 'Cancel')
  await finds(ana, 'gpu', 'big-01')
  await press(ana, 'Reserve a machine…')
  await shows(ana, '[data-candidates]', '“gpu”')
  for (const label of [/^Conditions/, /^Name/]) {
    check((await dialogOf(ana).getByLabel(label).inputValue()) === '', `${label} outlasts its form`)
  }
  await fill(ana, { Devices: 'gpu=2', Name: 'training' })
  await lookAtBoth(ana, 'truth-form')
  await submit(ana)
  await shows(ana, '[data-own] [data-vm]', /training on big-01\s*gpu=0,1 ·/)

  step('free devices count as free, and a search finds an owner, an address and a region')
  await shows(ana, `${lane('big-01')} [data-free]`, '2 of 4 gpu now')
  await ana.getByLabel('Which machines').selectOption('free')
  await shows(ana, '[data-sums]', '0 of 1 machine is free, and 1 has free devices')
  await finds(ana, 'amsterdam', 'pi-1')
  await finds(ana, 'ana', 'big-01')
  await finds(ana, '10.0.3.17', 'pi-17')
  await ana.goto(`${url}/reservations`)

  step('a result comes into view')
  await press(ana, 'Reserve pi-30')
  await fill(ana, { Name: 'board' })
  await submit(ana)
  await until('the new reservation in view', () => isInView(ana.locator('[data-own] [data-vm]', { hasText: 'board' })))

  step('refusals name the holder, the end and the quota in words of the page')
  await admin.goto(`${url}/reservations`)
  await press(admin, 'Reserve pi-30')
  await dialogOf(admin).getByLabel('wait in line').uncheck()
  await refuses(admin, /pi-30 is held by ana until .*\d\d:\d\d/)
  await fill(admin, { 'Ends after': 'soon' })
  await refuses(admin, 'such as 90m')
  await press(admin, 'Cancel')
  flyrpc('users', 'quota', 'set', 'ben', '--ttl', '1h')
  const ben = await page(chrome, { width: 1440, height: 900 })
  await signIn(ben, process.env.BEN_TOKEN, '/')
  await press(ben, 'Reserve a machine…')
  await fill(ben, { Conditions: 'bord=rpi4', 'Ends after': '1h' })
  await refuses(ben, 'No machine has the label “bord”')
  await press(ben, 'Cancel')
  await press(admin, 'Reserve pi-30')
  await submit(admin)
  await press(ben, 'Reserve pi-30')
  await refuses(ben, /quota limits a reservation to 1 ?h/)

  step('a second press takes no second place, and the next user sees no request')
  await fill(ben, { 'Ends after': '1h' })
  await submit(ben)
  await until('the request in view', () => isInView(ben.locator('[data-request]', { hasText: 'Number 2 in line' })))
  await press(ben, 'Reserve pi-30')
  await refuses(ben, 'You already wait')
  await press(ben, 'Cancel')
  await ben.click('[data-who]')
  await ben.click('[data-leave]')
  await ben.locator('#token').fill(process.env.ANA_TOKEN)
  await ben.keyboard.press('Enter')
  await shows(ben, '[data-own] [data-vm]', 'training')
  check((await ben.locator('[data-request]').count()) === 0, "the next user sees the first one's request")
  await ben.close()
  await press(admin, 'Leave the line')
  const asAdmin = (method, path) => fetch(url + path, { method, headers: { Authorization: `Bearer ${token}` } }).then((answer) => answer.json())
  const [waiter] = (await asAdmin('GET', '/v1/detached?owner=ben')).waiters
  check(waiter?.state === 'waiting', 'signing out has ended the request')
  await asAdmin('DELETE', `/v1/detached?owner=ben&key=${waiter.detached.key}`)

  step('a plan names the machines in use, and the result explains the rows that wait')
  await admin.goto(`${url}/machines`)
  await press(admin, 'Machines file…')
  await choose(admin, [...LAB.map((row) => row.replace('big-01', 'gpu-01')), 'alpha,FRA,10.0.9.9,1,2,,,'], COLUMNS)
  await shows(admin, '[data-plan]', 'big-01 → gpu-01 (in use)')
  await lookAtBoth(admin, 'truth-plan')
  await submit(admin)
  await shows(admin, '[data-applied]', 'gpu-01 is still listed as big-01')
  await lookAtBoth(admin, 'truth-applied')

  step('an ended reservation stays, with its cause')
  await admin.goto(`${url}/reservations`)
  await admin.locator(lane('pi-30')).getByRole('link', { name: /board/ }).click()
  await press(admin, 'Release…')
  await shows(admin, 'dialog[open] h2', 'Release board?')
  await dialogOf(admin).getByLabel('Reason').fill('ü'.repeat(101))
  await shows(admin, '[data-too-long]', '2 bytes too long')
  await dialogOf(admin).getByLabel('Reason').fill('new <b>kernel</b>')
  await press(admin, 'Release')
  await shows(admin, '[data-facts]', /Planned end.*Ended.*because you released it/s)
  await shows(ana, '[data-ended]', /board on pi-30.*because admin released it: new <b>kernel<\/b>/s)
  await press(ana, 'Reserve dirty-01')
  await fill(ana, { 'Ends after': '2s', Name: 'short' })
  await submit(ana)
  await shows(ana, '[data-ended]', /short on dirty-01.*because its time was up/s)
  await ana.reload()

  step('a machine that is cleaning or cordoned says why, and is not free')
  flyrpc('cordon', 'pi-2', '--reason', 'bad disk')
  await shows(ana, lane('dirty-01'), /Cleaning since \d\d:\d\d, after ana's reservation: no cleaner has begun.*cleaning/s)
  await shows(ana, lane('pi-2'), 'bad disk')
  check((await ana.locator(lane('pi-2')).getByRole('button').count()) === 0, 'a cordoned machine offers Reserve')
  await finds(ana, '10.0.3.3', 'pi-3,pi-30')
  await ana.getByLabel('Find a machine').fill('')
  await shows(ana, lane('dirty-01'), 'Cleaning')
  await lookAtBoth(ana, 'truth-reservations')
  await ana.goto(`${url}/machines`)
  await shows(ana, '[data-machine="dirty-01"]', 'cleaning')
  await lookAtBoth(ana, 'truth-cells')
  await ana.locator('[data-ended]').getByRole('link', { name: 'short' }).click()
  await shows(ana, '[data-facts]', /Planned end.*Ended.*because its time was up/s)
  await lookAtBoth(ana, 'truth-ended')
  await admin.goto(`${url}/machine/dirty-01`)
  await shows(admin, 'main', /cleaning.*Cleaning since/s)
  await lookAtBoth(admin, 'truth-cleaning')
  await press(admin, 'Declare ready: dirty-01')
  await submit(admin)
  await admin.locator('[data-care]').waitFor({ state: 'detached' })

  step('a machine that fails its check says why')
  const tend = spawn('flyrpc', ['machines', 'tend', '--where', 'name=pi-4', '--check', 'echo "no <i>power</i>" >"$FLY_REASON_FILE"; false', '--check-every', '1s'], { stdio: 'ignore' })
  try {
    await ana.goto(`${url}/reservations`)
    await shows(ana, lane('pi-4'), /Down since \d\d:\d\d: its check fails with “.*no <i>power<\/i>.*down/s)
  } finally {
    tend.kill()
  }
  await press(ana, 'Reserve pi-4')
  await dialogOf(ana).getByLabel('wait in line').uncheck()
  await refuses(ana, /pi-4.*down/i)
  await press(ana, 'Cancel')

  step('a condition on a label that no machine has gets a note')
  await press(ana, 'Reserve a machine…')
  await fill(ana, { Conditions: 'name=pi-5,rak!=3' })
  await submit(ana)
  await shows(ana, '[data-note]', 'No machine has the label “rak”')

  step('only the cordon of a machine with the name of its node speaks of other machines')
  await press(admin, 'Cordon dirty-01')
  check(!(await dialogOf(admin).innerText()).includes('also applies'), 'the cordon of one machine claims to close others')
  await admin.goto(`${url}/machine/alpha`)
  await press(admin, 'Cordon alpha')
  await shows(admin, 'dialog[open]', 'also applies')
  await admin.goto('about:blank')

  step('a restart never makes the host a machine to reserve')
  await ana.goto(`${url}/reservations`)
  await shows(ana, '[data-sums]', 'of 33 machines')
  await ana.evaluate(() => {
    window.lanes = new Set()
    new MutationObserver(() => document.querySelectorAll('[data-timeline] [data-machine]').forEach((row) => window.lanes.add(row.dataset.machine))).observe(document.body, { childList: true, subtree: true })
  })
  await order('restart')
  flyrpc('uncordon', 'pi-2')
  await shows(ana, `${lane('pi-2')} [data-free]`, 'now')
  check(!(await ana.evaluate(() => [...window.lanes])).includes(host), 'the host was offered')

  step('a row with the name of the host does not count as a machine')
  await admin.goto(`${url}/machines`)
  await press(admin, 'Machines file…')
  await choose(admin, [...LAB, 'alpha,FRA,10.0.9.9,1,2,,,', `${host},FRA,10.0.9.8,1,2,,,`], COLUMNS)
  await shows(admin, '[data-plan]', '1 to add')
  await submit(admin)
  await shows(admin, '[data-applied]', '1 row has no machine yet')
  await shows(admin, '[data-applied]', `${host} is ignored, because a host has that name`)

  const wrong = [admin, ana, ben].flatMap((one) => one.wrong).filter((words) => !/status of (400|429|503)|ERR_CONNECTION|ERR_EMPTY|WebSocket/.test(words))
  check(wrong.length === 0, `the pages have complained: ${wrong}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
