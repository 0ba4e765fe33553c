/* lab - an admin and two users share machines, without flyrpc. With PICTURES, it writes the timeline's picture there. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { choose, dialogOf, fill, lane, lookAtBoth, press, shows, submit } from './forms.mjs'
import { browser, check, failed, page, signIn, token, until, url, whileStill } from './lib.mjs'

const LAB = [
  'gpu-01,FRA,10.0.1.1,24,128,gpu=a100 rack=1,gpu=4',
  'gpu-02,FRA,10.0.1.2,24,128,gpu=h100 rack=1,gpu=4',
  'build-01,FRA,10.0.2.1,32,64,ssd rack=2,',
  'build-02,FRA,10.0.2.2,32,64,ssd rack=2,',
  'rpi-01,FRA,10.0.3.1,4,8,board=rpi4,',
  'rpi-02,FRA,10.0.3.2,4,8,board=rpi4,',
  'rpi-03,FRA,10.0.3.3,4,8,board=rpi5,',
]

/** Markup must stay text, but would look odd in the guide. */
const REASON = process.env.PICTURES ? 'new SD card on Monday' : 'new <b>SD card</b> on Monday'

const flyrpc = (...words) => execFileSync('flyrpc', words)

async function api(path) {
  return (await fetch(url + path, { headers: { Authorization: `Bearer ${token}` } })).json()
}

let now = 'signing in'
const chrome = await browser()
try {
  const [admin, ana, ben] = await Promise.all(
    [token, process.env.ANA_TOKEN, process.env.BEN_TOKEN].map(async (own) => {
      const one = await page(chrome, { width: 1440, height: 900, scheme: 'light' })
      await signIn(one, own)
      return one
    }),
  )

  now = 'an upload shows its bad rows and its plan before it changes anything'
  await admin.goto(`${url}/machines`)
  await press(admin, 'Machines file…')
  await choose(admin, [...LAB, 'broken,FRA,10.0.9.9,many,8,,'])
  await shows(admin, '[data-plan]', /Line 9:/)
  await choose(admin, LAB)
  await shows(admin, '[data-plan]', '7 to add')
  check((await api('/v1/machines')).machines.length === 0, 'a plan has added machines')
  await lookAtBoth(admin, 'upload')
  await submit(admin)
  await until('seven open machines', async () => (await admin.locator('[data-machine] .tag', { hasText: 'listed' }).count()) === 7)

  now = 'the export, and a removal that needs consent'
  await press(admin, 'Machines file…')
  const [download] = await Promise.all([admin.waitForEvent('download'), press(admin, 'Export the current file')])
  check(/^rpi-03,FRA,10\.0\.3\.3,/m.test(readFileSync(await download.path(), 'utf8')), 'the export lacks a row')
  await choose(admin, LAB.slice(1))
  await shows(admin, '[data-plan]', 'Yes, remove 1 machine')
  await dialogOf(admin).locator('[data-submit]').click()
  await press(admin, 'Cancel')
  check((await api('/v1/machines/file')).version === 1, 'a machine was removed without consent')

  now = 'a cordon with a reason'
  await ana.goto(`${url}/machines`)
  await ben.goto(`${url}/reservations`)
  await press(admin, 'Cordon rpi-02')
  await fill(admin, { Reason: REASON })
  await submit(admin)
  await shows(ana, '[data-machine="rpi-02"]', `Cordoned by admin: ${REASON}`)
  await shows(ben, lane('rpi-02'), REASON)
  check((await ana.locator('[data-cordon]').count()) === 0, 'a user is offered a cordon')

  now = 'a reservation from a card'
  await press(ana, 'Reserve gpu-01')
  await fill(ana, { 'Ends after': 'soon', Name: 'training' })
  await dialogOf(ana).locator('[data-submit]').click()
  await shows(ana, 'dialog[open] [role="alert"]', 'such as 90m')
  await fill(ana, { 'Ends after': '2h' })
  await submit(ana)
  await shows(ana, '[data-own] [data-vm]', /training on gpu-01.*whole machine.*1 h 59 min left.*10\.0\.1\.1/s)
  await shows(ben, lane('gpu-01'), /ana until .*training/)
  await shows(admin, '[data-machine="gpu-01"] [data-holders]', /ana until .*whole machine/)

  now = 'an extension reaches the other pages'
  const free = () => ben.locator(`${lane('gpu-01')} [data-free]`).innerText()
  const before = await free()
  await press(ana, 'Extend training')
  await press(ana, '8h')
  await lookAtBoth(ana, 'extend')
  await submit(ana)
  await shows(ana, '[data-own]', '7 h 59 min left')
  await until('the new end', async () => (await free()) !== before)

  now = 'an extension shortens only on request, and + adds'
  await press(ana, 'Extend training')
  await press(ana, '1h')
  await dialogOf(ana).locator('[data-submit]').click()
  await shows(ana, 'dialog[open]', /already later, and stays/)
  await dialogOf(ana).getByLabel('Allow an earlier end').check()
  await submit(ana)
  await shows(ana, '[data-own]', /\b59 min left/)
  await press(ana, 'Extend training')
  await fill(ana, { 'New end, from now': '+7h' })
  await submit(ana)
  await shows(ana, '[data-own]', /7 h 5\d min left/)

  now = 'devices and conditions'
  for (const [one, name, ttl] of [[ben, 'render', '3h'], [ana, 'eval', '90m']]) {
    await press(one, 'Reserve a machine…')
    await dialogOf(one).getByLabel('Some cores').check()
    await fill(one, { Cores: '8', Memory: '32', Conditions: 'gpu=h100', Devices: 'gpu=2', Name: name, 'Your labels': 'team=ml', 'Ends after': ttl })
    if (one === ben) {
      await lookAtBoth(ben, 'reserve')
    }
    await submit(one)
  }
  await shows(ben, lane('gpu-02'), /ana .*gpu=2,3.*ben .*gpu=0,1/s)
  await press(admin, 'Reserve build-01')
  await fill(admin, { 'Ends after': '', Name: 'nightly' })
  const loseAnswer = async (route) => {
    await route.fetch()
    await route.fulfill({ status: 504, contentType: 'text/html', body: 'Gateway Timeout' })
  }
  await admin.route('**/v1/vms', loseAnswer, { times: 1 })
  await submit(admin)
  check((await api('/v1/vms')).vms.filter((vm) => vm.name === 'nightly').length === 1, "a proxy's timeout has not led to one reservation")
  check((await admin.locator('[data-request]').count()) === 0, 'a request waits for the machine that it already has')
  await shows(ben, `${lane('build-01')} [data-free]`, 'when released')

  now = 'the line'
  await press(ben, 'Reserve a machine…')
  await dialogOf(ben).getByLabel('The whole machine').check()
  await fill(ben, { Conditions: 'gpu=a100', Devices: '', Name: 'bench', 'Your labels': '' })
  await dialogOf(ben).getByLabel('wait in line').uncheck()
  await dialogOf(ben).locator('[data-submit]').click()
  await dialogOf(ben).getByRole('alert').waitFor()
  await dialogOf(ben).getByLabel('wait in line').check()
  await submit(ben)
  await shows(ben, '[data-request]', 'Number 1 in line')
  await press(admin, 'Reserve gpu-01')
  await submit(admin)
  await shows(admin, '[data-request]', 'Number 2 in line')
  await shows(ana, '[data-line]', /ben wants a whole machine with gpu=a100.*admin wants/s)
  await lookAtBoth(ben, 'reservations')
  if (process.env.PICTURES) {
    await ana.setViewportSize({ width: 1440, height: await ana.evaluate(() => document.documentElement.scrollHeight) })
    const { data } = await whileStill(ana, 'light', async () => (await ana.context().newCDPSession(ana)).send('Page.captureScreenshot', { format: 'webp', quality: 85 }))
    writeFileSync(`${process.env.PICTURES}/timeline-light.webp`, Buffer.from(data, 'base64'))
  }

  now = "a VM's page, while its reader keeps a place in the line"
  await ben.locator(lane('gpu-02')).getByRole('link', { name: /eval/ }).click()
  await shows(ben, '[data-facts]', /Owner\s*ana.*Ends.*10\.0\.1\.2.*team=ml.*gpu=h100.*gpu=2,3/s)
  check((await ben.locator('[data-extend]').getAttribute('aria-disabled')) === 'true', "a user is offered to extend another's VM")
  await lookAtBoth(ben, 'reservation')
  check((await ben.getByRole('button', { name: 'Release…' }).count()) === 0, "a user is offered to release another's VM")
  flyrpc('cluster', 'destroy-policy', 'everyone')
  await ben.reload()
  await press(ben, 'Release…')
  await shows(ben, 'dialog[open]', /belongs to ana.*until/s)
  await dialogOf(ben).getByLabel('Reason').fill('I need it')
  flyrpc('cluster', 'destroy-policy', 'owner')
  await press(ben, 'Release')
  await shows(ben, 'dialog[open] .note.bad', /belongs to ana/)
  await press(ben, 'Cancel')

  now = 'a release goes to the first waiter'
  await press(ana, 'Release training')
  await press(ana, 'Release')
  await shows(ana, lane('gpu-01'), /ben until .*bench/)
  await shows(admin, '[data-request]', 'Number 1 in line')
  await press(admin, 'Leave the line')
  await ana.locator('[data-line]').waitFor({ state: 'detached' })

  now = 'the launch form has conditions and an end'
  await ana.goto(`${url}/vms`)
  await press(ana, 'Launch a VM')
  await dialogOf(ana).locator('summary').click()
  await fill(ana, { Conditions: 'board=rpi5', 'Ends after': '1h' })
  await lookAtBoth(ana, 'launch')
  await ana.locator('[data-go]').click()
  await shows(ana, 'main', /on rpi-03.*in 59 min/s)
  await ana.goto(`${url}/vms`)
  await shows(ana, 'tbody tr', 'eval')
  await lookAtBoth(ana, 'vms')
  await ana.goto(`${url}/machines`)
  await shows(ana, '[data-machine="gpu-02"]', 'gpu 0/4 free')
  await lookAtBoth(ana, 'cards')

  now = 'an uncordon'
  await admin.goto(`${url}/machine/rpi-02`)
  await press(admin, 'Uncordon rpi-02')
  await submit(admin)
  await ben.goto(`${url}/reservations`)
  await shows(ben, `${lane('rpi-02')} [data-free]`, 'now')

  now = '6,000 machines'
  await admin.goto(`${url}/machines`)
  await press(admin, 'Machines file…')
  await choose(admin, [...LAB, ...Array.from({ length: 5993 }, (_, i) => `node-${i},FRA,n${i}.lan,16,64,shelf=${i % 143},`)])
  await shows(admin, '[data-plan]', '5,993 to add')
  await submit(admin)
  await shows(ben, '[data-sums]', '5,996 of 6,000 machines are free')
  check((await ben.locator('[data-timeline] tbody tr').count()) === 40, 'the timeline draws every machine')
  await ben.getByLabel('Find a machine').fill('shelf=3')
  await shows(ben, '[data-sums]', '42 of 42 machines')
  await press(ben, 'Reserve node-3')
  await submit(ben)
  await shows(ben, lane('node-3'), 'ben until')
  await admin.getByLabel('Find a machine').fill('shelf=3')
  await shows(admin, '[aria-label="Machines as a table"]', /42 machines.*node-\d+.*shelf=3/s)
  await lookAtBoth(admin, 'large-table')
  await admin.goto(`${url}/overview`)
  await shows(admin, '[data-verdict]', '6,000 machines are in the cluster')

  const wrong = [admin, ana, ben].flatMap((one) => one.wrong).filter((words) => !/status of (400 .*\/v1\/(vms$|machines\/file)|504 .*\/v1\/vms$)/.test(words))
  check(wrong.length === 0, `the pages have complained: ${wrong}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
