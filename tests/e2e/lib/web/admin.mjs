/* admin - an admin in Tokyo looks after machines that ana uses. ANA_TOKEN is hers. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { choose, dialogOf, fill, lookAtBoth, press, shows, submit } from './forms.mjs'
import { browser, check, failed, page, signIn, until, url } from './lib.mjs'

const HEADER = 'name,region,cores,memory_gb,labels,devices,status,teams'
const ROWS = ['pi-1,FRA,4,8,rack=3,,,', 'pi-10,FRA,4,8,rack=3,,,', 'pi-2,AMS,4,8,,,,', 'gpu-1,FRA,32,256,,gpu=4,,', 'off-1,FRA,4,8,,,maintenance,', 'old-1,FRA,4,8,,,,', 'fw-1,FRA,4,8,,,,fw']

const run = (words, options) => execFileSync('flyrpc', words, { encoding: 'utf8', stdio: 'pipe', ...options })
const json = (...words) => JSON.parse(run([...words, '--json']))
const ana = (...words) => run(words, { env: { ...process.env, FLYRPC_TOKEN: process.env.ANA_TOKEN } })
function apply(rows) {
  writeFileSync(process.env.LAB_FILE, [HEADER, ...rows, ''].join('\n'))
  run(['machines', 'apply', process.env.LAB_FILE, '--yes'])
}
const day = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10)
const book = (machine, name) => ana('reserve', machine, '--name', name, '--at', `${day}T14:00:00+09:00`, '--ttl', '1h')
const isCordoned = (name) => json('machines').find((one) => one.name === name).cordoned

let now = 'signing in'
const chrome = await browser()
try {
  apply(ROWS)
  book('pi-2', 'class')
  book('pi-10', 'demo')
  ana('reserve', 'pi-1', '--name', 'forever')
  ana('reserve', '--device', 'gpu=4', '--name', 'train', '--ttl', '1h')
  const one = await page(chrome, { width: 1440, height: 900, zone: 'Asia/Tokyo' })
  await signIn(one, undefined, '/machines')

  now = 'a machine that its row closes offers no uncordon, and the restored ones open together'
  await shows(one, '[data-machine="off-1"] [data-keeper]', 'Its row in the machines file')
  check((await one.locator('[data-machine="off-1"] [data-cordon]').count()) === 0, 'an uncordon is offered that would be refused')
  await shows(one, '[data-restored]', /closed 1 machine.*old-1/)
  await lookAtBoth(one, 'machines')
  await press(one, 'Open the restored machines…')
  await submit(one)
  await one.locator('[data-restored]').waitFor({ state: 'detached' })
  check(!isCordoned('old-1') && isCordoned('off-1'), 'other machines have opened')

  now = 'a search can ask for one name'
  await one.getByLabel('Find a machine').fill('pi-1')
  await press(one, 'Only pi-1')
  await until('one machine', async () => (await one.locator('[data-machine]').count()) === 1)
  await one.getByLabel('Find a machine').fill('')

  now = "a file's plan and its result name a booking, and another admin's file is explained"
  await press(one, 'Machines file…')
  await choose(one, ROWS.filter((row) => !row.startsWith('pi-2')).map((row) => row.replace(/,fw$/, ',')), HEADER)
  await shows(one, '[data-plan]', /booking class on pi-2, from .* 14:00 until .* 15:00/)
  await shows(one, '[data-plan]', 'teams fw → for everybody')
  apply([...ROWS, 'new-1,FRA,4,8,,,,'])
  await dialogOf(one).getByLabel(/Yes, remove 1 machine, and open 1 machine/).check()
  await dialogOf(one).locator('[data-submit]').click()
  await shows(one, 'dialog[open] [role="alert"]', 'Another admin has changed')
  await dialogOf(one).getByLabel(/Yes, remove 2 machines/).check()
  await lookAtBoth(one, 'file-plan')
  await submit(one)
  await shows(one, '[data-applied]', /2 removed.*stays until nothing keeps it.*booking class/s)
  await lookAtBoth(one, 'file-result')

  now = 'a maintenance changes only what its plan has shown'
  await press(one, 'Maintenance…')
  await fill(one, { Conditions: 'rack=3', From: `${day}T13:00`, Until: `${day}T18:00`, Reason: 'new <b>firmware</b>' })
  await shows(one, '[data-planned="pi-1"]', /Shortens to .* 13:00: ana's reservation forever/)
  await shows(one, '[data-planned="pi-10"]', "Cancels ana's booking demo")
  await lookAtBoth(one, 'maintenance')
  ana('reserve', 'pi-10', '--name', 'late', '--at', `${day}T16:00:00+09:00`, '--ttl', '1h')
  await dialogOf(one).locator('[data-submit]').click()
  await shows(one, 'dialog[open] [role="alert"]', 'the plan above is new')
  check(json('status', 'forever').ends_at == null, 'a plan has shortened a reservation')
  await dialogOf(one).locator('[data-submit]').click()
  await shows(one, '[data-maintenance]', /Booked 2 machines.*Cancelled ana's booking late/s)
  await press(one, 'Done')
  check(Math.abs(Date.parse(json('status', 'forever').ends_at) - Date.parse(`${day}T13:00:00+09:00`)) < 5000, 'the reservation has another end')

  now = 'History has the booked time, and finds one machine'
  await one.goto(`${url}/history?q=pi-1`)
  await shows(one, 'tbody tr', /demo\s*was booked\s*for ana, from .* 14:00 until .* 15:00/)
  await shows(one, 'tbody tr', /was booked for a maintenance/)
  await lookAtBoth(one, 'history')
  await press(one, 'Only pi-1')
  await one.locator('tbody tr', { hasText: 'pi-10' }).first().waitFor({ state: 'detached' })
  await shows(one, 'tbody tr', /forever\s*was shortened.*until .* 13:00.*new <b>firmware<\/b>/)

  now = 'utilization'
  await one.goto(`${url}/usage?by=machine&period=7d`)
  await shows(one, '[data-usage="pi-1"] .value', /[1-9]\d? %|100 %/)
  await shows(one, '[data-usage="fw-1"] .value', /^0 %/)
  await shows(one, '.same', 'flyrpc usage --by machine --since 7d')
  await lookAtBoth(one, 'utilization')
  await one.goto(`${url}/machine/pi-1`)
  await shows(one, '[data-utilization]', /[1-9]\d* %/)
  await lookAtBoth(one, 'machine')

  now = 'the map opens the region that was pressed'
  for (const code of ['AMS', 'FRA']) {
    await one.goto(`${url}/useless`)
    const { x, y, width, height } = await one.locator(`[data-light="${code}"] .light`).boundingBox()
    await one.mouse.click(x + width / 2, y + height / 2)
    await one.waitForURL(`${url}/machines?region=${code}`)
  }

  now = 'a server whose GPUs are all taken looks taken'
  apply([...ROWS, ...Array.from({ length: 8 }, (_, i) => `more-${i},FRA,4,8,,,,`)])
  await shows(one, 'li[data-machine="gpu-1"]', '100 %')

  const wrong = one.wrong.filter((words) => !/status of 409/.test(words))
  check(wrong.length === 0, `the page complained: ${wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
