/*
 * run - what a person does with programs in VMs on a phone's screen, with nothing but the keyboard.
 * DASH_VM failed once, answers HTTP and prints each request; in DASH_EMPTY nothing runs. With SHOTS pictures go there.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { browser, check, failed, lookAt, page, pressAt, signIn, until, url } from './lib.mjs'

const vm = process.env.DASH_VM
const GONE_MS = 300_000 // a useless machine lives for a minute after its first visitor
let now = ''
function step(words) {
  now = words
  console.log(words)
}

function uselessProcess(id) {
  const pids = execFileSync('pgrep', ['-x', 'flyuseless'], { encoding: 'utf8' }).trim().split('\n')
  return Number(pids.find((pid) => readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`FLY_VM=${id}`)))
}

const chrome = await browser()
try {
  const one = await page(chrome, { width: 390, height: 844, scheme: 'dark', zone: 'Asia/Singapore' })
  const look = (name) => lookAt(one, name)
  const press = (selector) => pressAt(one, selector)
  const log = () => one.locator('[role="log"]').innerText()

  step('the page of a VM has its link, and its log as it comes')
  await signIn(one)
  await one.goto(`${url}/vm/${vm}`)
  await one.locator('[data-state="started"]').waitFor()
  const program = await one.locator('[data-url]').getAttribute('href')
  await until('the first line, as text', async () => (await log()).includes('<img src=x onerror=alert(1)>'))
  check((await fetch(`${program}/nothing-here`)).status === 404, 'the link leads elsewhere')
  await until('the next line', async () => (await log()).includes('GET /nothing-here'))
  await look('vm')

  step('what it takes, by its limits, and what it went through')
  await one.locator('[data-usage]', { hasText: /^[1-9]\d* process/ }).waitFor()
  const charts = (await one.locator('figure').allInnerTexts()).join(' ').replaceAll(/\s+/g, ' ')
  check(/CPU 0\.\d\d of 1 core.*Memory [\d.]+ MB of 100 MB/.test(charts), `the charts say: ${charts}`)
  const life = () => one.locator('[data-life] li').allInnerTexts()
  const went = async () => (await life()).map((step) => step.replace(/^.*\d:\d\d\s*/s, '')).join('; ')
  // the page builds the list from the history and the log, which arrive separately
  await until('its whole life', async () => (await went()).startsWith('running; exited with code 3; starts again in 1 s; starting; launched by '))

  step('its machine says what it is')
  await press('.is a[href^="/machine/"]')
  await one.locator('[data-host]', { hasText: 'Processor' }).waitFor()
  for (const use of ['memory', 'disk']) {
    await one.locator(`[data-use="${use}"]`, { hasText: /[\d.]+ [MGT]B of/ }).waitFor()
  }
  await look('machine')
  await one.goBack()
  await one.locator('[data-state="started"]').waitFor()

  step('stop, start and restart')
  await press('[data-want="stop"]')
  await one.locator('[data-state="stopped"]').waitFor()
  await until('the end in its life', async () => (await life())[0]?.includes('stopped'))
  check((await one.locator('figure').count()) === 0, 'a stopped VM takes something')
  check((await one.locator('[data-url]').count()) === 0, 'a stopped VM has a link')
  await press('[data-want="start"]')
  await one.locator('[data-state="started"]').waitFor()
  await press('[data-want="restart"]')
  await until('a third beginning in the log', async () => (await log()).split('onerror').length === 4)

  step('where nothing runs there is nothing to measure')
  await one.goto(`${url}/vm/${process.env.DASH_EMPTY}`)
  await one.locator('main', { hasText: 'it is an allocation' }).waitFor()
  check((await one.locator('figure, [data-want], [role="log"]').count()) === 0, 'an allocation has a program')
  await look('allocation')
  await one.goBack()

  step('destroy')
  await press('.facts .danger')
  await press('dialog .danger')
  await one.locator('[data-state="destroyed"]').waitFor()

  step('the useless machine is for everybody who may launch: a button, a timer, a greeting')
  await one.context().clearCookies()
  await signIn(one, process.env.DASH_LAUNCH_TOKEN)
  await one.goto(`${url}/useless`)
  await one.locator('[data-useless]:enabled').waitFor()
  await look('useless-machine')
  await press('[data-useless]')
  await one.waitForURL((at) => at.hostname === '127.0.0.2')
  await one.locator('#greeting', { hasText: 'Hello, visitor!' }).waitFor()
  const useless = (await one.locator('dd').allInnerTexts()).join(' ').match(/[0-9a-z]{12}/)[0]
  // A busy browser may need longer for the next checks than the program lives.
  const pid = uselessProcess(useless)
  process.kill(pid, 'SIGSTOP')
  await look('useless')

  step('it is in the fleet, and goes by itself')
  await one.goto(`${url}/vm/${useless}`)
  await one.locator('[data-why]', { hasText: 'scope "run"' }).waitFor()
  check((await one.locator('[data-want]').count()) === 0, 'one who may not has buttons')
  await one.goto(`${url}/vms`)
  await one.locator(`[data-vm="${useless}"]`).waitFor()
  process.kill(pid, 'SIGCONT')
  await one.locator(`[data-vm="${useless}"]`).waitFor({ state: 'detached', timeout: GONE_MS })
  await one.goto(`${url}/vm/${useless}`)
  await one.locator('[data-state="destroyed"]').waitFor()

  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
  const outside = one.outside.filter((request) => !request.startsWith('http://127.0.0.2:'))
  check(outside.length === 0, `requests to others: ${outside.join(' ')}`)
  step('done')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
