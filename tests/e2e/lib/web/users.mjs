/* users - an admin sets quotas, edits a team, withdraws an invite, and removes a user. ADA_TOKEN is that user's. */
import { execFileSync } from 'node:child_process'
import { browser, check, failed, lookAt, page, signIn, until, url } from './lib.mjs'

const flyrpc = (...words) => execFileSync('flyrpc', words, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
const json = (...words) => JSON.parse(flyrpc(...words, '--json'))

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser()
try {
  const one = await page(chrome, { width: 1440, height: 900, zone: 'Asia/Tokyo' })
  const shows = (selector, hasText = '', on = one) => on.locator(selector, { hasText }).first().waitFor()
  async function submit() {
    await one.click('dialog[open] [data-submit]')
    await one.locator('dialog[open]').waitFor({ state: 'detached' })
  }
  async function look(name) {
    for (const width of [390, 1440]) {
      await one.setViewportSize({ width, height: 900 })
      await lookAt(one, `${name}-${width}`)
    }
  }
  await signIn(one)
  await one.goto(`${url}/users`)

  step('the default quota covers a user, and a bad limit is refused in the dialog')
  await shows('[data-default-quota]', 'None')
  await one.click('[data-default-quota] [data-limit]')
  await one.fill('[data-devices]', 'gpu')
  await one.click('dialog[open] [data-submit]')
  await shows('dialog[open] [role="alert"]', 'such as gpu=2')
  await one.fill('[data-devices]', 'gpus=2')
  await one.fill('[data-hours]', '0')
  await one.click('dialog[open] [data-submit]')
  await shows('dialog[open] [role="alert"]', '“Longest time in hours” must be more than 0')
  await one.fill('[data-hours]', '')
  await one.click('dialog[open] [data-submit]')
  await shows('dialog[open] [role="alert"]', 'did you mean gpu?')
  await one.check('[data-confirm]')
  await look('unknown-device')
  await submit()
  await shows('[data-default-quota]', '2 gpus')
  await one.click('[data-default-quota] [data-limit]')
  await one.fill('[data-devices]', 'gpu=2')
  await one.fill('[data-hours]', '1.5')
  await submit()
  await shows('[data-user="ada"] [data-quota]', 'Default quota 1 of 2 gpu, 1 h 30 min for each reservation')

  step("a user's quota begins as the default, and can give way to it again")
  await one.click('[data-user="ada"] [data-limit]')
  await one.fill('[data-vms]', '3')
  await look('quota')
  await submit()
  const { vms_max: vms, ttl_max_s: ttl, devices_max: devices, inherited } = json('users', 'quota', 'list').find((row) => row.subject === 'ada')
  check(vms === 3 && ttl === 5400 && devices.gpu === 2 && !inherited, 'the command lists another quota')
  for (const [choice, text] of [['unlimited', 'Quota unlimited'], ['none', 'Default quota']]) {
    await one.click('[data-user="ada"] [data-limit]')
    await one.selectOption('[data-choice]', choice)
    await submit()
    await shows('[data-user="ada"] [data-quota]', text)
  }

  step('a team gains and loses members')
  await one.getByRole('button', { name: 'Edit the team fw' }).click()
  await one.getByRole('checkbox', { name: 'ada' }).check()
  await one.getByLabel('Further names').fill('ci-fw, bob')
  await look('team')
  await submit()
  await shows('[data-user="ada"]', 'Teams fw')
  await one.getByRole('button', { name: 'Edit the team fw' }).click()
  await one.getByRole('checkbox', { name: 'bob' }).uncheck()
  await submit()
  check(/ada.*ci-fw|ci-fw.*ada/.test(flyrpc('users', 'team', 'list')) && !flyrpc('users', 'team', 'list').includes('bob'), 'the command lists other members')

  step('an open invite is listed, and is withdrawn')
  const { invite } = json('users', 'invite', 'eve', '--scope', 'read,admin')
  await shows('[data-open-invite="eve"]', 'Admin, valid until')
  await look('users')
  await one.click('[data-open-invite="eve"] [data-withdraw]')
  await submit()
  await one.locator('[data-open-invite]').waitFor({ state: 'detached' })
  await one.locator('[data-user="eve"]').waitFor({ state: 'detached' })
  check(!json('users', 'quota', 'list').some((row) => row.subject === 'eve'), 'a withdrawn invite has a quota')
  const login = await fetch(`${url}/v1/login`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ invite }) })
  check(login.status === 401, `a withdrawn invite got ${login.status}`)

  step('a removal names the reservations, and ends them only on request, and a new invite must confirm them')
  const ada = await page(chrome, { width: 390, height: 844 })
  await signIn(ada, process.env.ADA_TOKEN)
  await one.click('[data-user="ada"] [data-remove]')
  await shows('[data-holdings]', /training on gpu-1 \(gpu no\. 0\), without an end/)
  await shows('[data-holdings]', /board on pi-1, until/)
  await shows('[data-plans]', /booking class on fw-2, from .* 14:00 until .* 15:00/)
  await shows('[data-plans]', 'membership of fw')
  await shows('[data-plans]', /access as a guest to demo on fw-2, from .* 14:00 until .* 15:00/)
  await shows('[data-plans]', 'SSH key SHA256:')
  await look('remove')
  await submit()
  const left = () => flyrpc('list', '--subject', 'ada', '--json').trim()
  check(left().includes('training'), 'a reservation was released unasked')
  await shows('[data-user="ada"]', 'Removed on')
  await one.click('[data-user="ada"] [data-remove]')
  await shows('dialog[open] h2', 'Review what ada still has')
  await shows('[data-holdings]', 'training')
  check((await one.locator('[data-plans]').count()) === 0, 'a booking or a team has outlasted the removal')
  await one.keyboard.press('Escape')
  await one.click('[data-invite]')
  await one.fill('dialog[open] input.field', 'ada')
  await one.click('dialog[open] [data-submit]')
  await shows('dialog[open] [role="alert"]', /would get .*training/)
  await one.check('[data-inherit]')
  await one.click('dialog[open] [data-submit]')
  await one.click('dialog[open] [data-done]')
  await shows('[data-open-invite="ada"]', 'valid until')
  await one.click('[data-user="ada"] [data-remove]')
  await one.check('[data-release]')
  await submit()
  await until('the release', () => !/training|board/.test(left()))

  step('History has the changes of keys and teams, with their author')
  await one.goto(`${url}/history?q=ada`)
  for (const row of [/ada.*got the SSH key SHA256:.*admin/s, /ada.*lost the SSH key SHA256:/s, /ada.*joined the team fw.*admin/s]) {
    await shows('tbody tr', row)
  }
  await look('user-history')

  step('the removed user is told so')
  await shows('h1', 'Your access has ended', ada)
  await ada.reload()
  await shows('[data-refused]', 'revoked', ada)
  await lookAt(ada, 'removed')
  const wrong = one.wrong.filter((words) => !/status of 40[09]/.test(words))
  check(wrong.length === 0, `the page complained: ${wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
