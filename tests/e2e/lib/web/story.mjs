/*
 * story - the overview, the history, a failed release and the machines, for the app `shop` of dashboard/web_story.sh.
 */
import { execFileSync } from 'node:child_process'
import { browser, check, failed, lookAt, page, signIn, url } from './lib.mjs'

const flyrpc = (...words) => JSON.parse(execFileSync('flyrpc', [...words, '--json'], { encoding: 'utf8' }))

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser()
try {
  const one = await page(chrome)
  const shows = (selector, hasText) => one.locator(selector, { hasText }).first().waitFor()
  const colourOf = (selector) => one.locator(`${selector} [data-use="cores"] i`).evaluate((bar) => getComputedStyle(bar).backgroundColor)
  await signIn(one)

  step('recent events and the history tell of the app, not of its replicas')
  await shows('[aria-labelledby="news-title"] li', /shop: release 4 failed: .*exited with code 1/)
  await shows('[aria-labelledby="news-title"] li', 'shop: rolled back to release 1')
  await lookAt(one, 'overview')
  await one.goto(`${url}/history`)
  await shows('[data-app-event="shop"]', 'rolled back to release 1')
  check((await one.locator('tbody tr', { hasText: /destroyed|began to stop/ }).count()) === 0, 'the history tells of replicas that merely ended')
  await lookAt(one, 'history')
  await one.goto(`${url}/history?kind=vms`)
  await shows('tbody tr', /shop\s*was destroyed/)

  step('a release that failed on the command line shows its cause')
  await one.goto(`${url}/app/shop`)
  await shows('[data-failed]', 'release 4 failed')
  await shows('[data-failure-log]', "Cannot find module 'cart'")
  await lookAt(one, 'failed')
  await shows('[data-last-deploy]', 'Release 3')
  check((await one.locator('[data-destroy], [data-chart]').count()) === 0, 'the first tab has charts, or offers to destroy the app')

  step('the releases are one list, which shows the error once')
  await one.locator('[data-tab="releases"]').click()
  await shows('[data-release="4"][data-outcome="failed"]', /BROKEN.*Cannot find module/s)
  await shows('[data-release="3"][data-outcome="current"]', 'Rollback to release 1')
  check((await one.innerText('main')).split('Cannot find module').length === 2, 'the error is repeated')

  step('the settings come from the table, and one is set and removed')
  const option = async () => (await one.evaluate(async () => (await fetch(window.early.prefix + '/v1/apps/shop/config')).json())).processes[0].options['stop-timeout']
  async function set(name, text, release) {
    await one.locator(`[data-option="${name}"] [data-edit]:not([aria-disabled="true"])`).click()
    await one.locator(`[data-setting="${name}"]`).fill(text)
    await one.keyboard.press('Enter')
    await shows('.is', `release ${release},`)
    await one.locator('[data-doing]').waitFor({ state: 'detached' })
  }
  await one.locator('[data-tab="settings"]').click()
  await shows('[data-option="stop-signal"]', 'KILL')
  await set('stop-timeout', '3s', 5)
  check((await option()) === '3s', 'the app lacks the setting')
  await shows('[data-option="stop-timeout"] code', '3s')
  await set('stop-timeout', '', 6)
  check((await option()) === undefined, 'the app still has the setting')
  await set('memory', 'shared', 7)
  await shows('[data-option="memory"] code', 'shared')

  step('tiles name the service and its use')
  await one.goto(`${url}/machines`)
  await shows('[data-machine] li', /shop\/mailer\s*uses [\d.]+ [kM]B/)
  check((await one.locator('[data-highlight], .is-full').count()) === 0, 'a machine is lit up or full before the launch')

  step('a launch lights up its machine, and a machine without a free core has its own colour')
  const [largest] = flyrpc('machines').sort((a, b) => b.cores_free - a.cores_free)
  const vm = flyrpc('launch', '--region', 'SIN', '--cores', String(largest.cores_free), '--memory', '64MB')
  const filled = `[data-machine="${vm.machine}"]`
  await one.locator(`${filled} [data-highlight]`).waitFor({ state: 'attached' })
  await shows(`${filled}.full [data-free]`, 'Unallocated: 0 of')
  check((await one.locator('.is-full').count()) === 0, 'a machine with free memory is called full')
  if (process.env.SHOTS !== undefined) {
    await one.screenshot({ path: `${process.env.SHOTS}/launch.png` })
  }
  check((await one.locator('[data-highlight]').count()) === 1, 'another machine is lit up too')
  check((await colourOf(filled)) !== (await colourOf('article:not(.full) >> nth=0 >>')), 'a full machine has the colour of the others')
  await lookAt(one, 'machines')
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
