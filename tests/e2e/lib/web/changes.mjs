/* changes - variables, a stopped app, a lost connection, a deploy without replicas, a lost share, and queues. */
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
  const one = await page(chrome, { width: 1440, height: 900 })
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

  step('the dialog says that it starts a stopped app, and pasted lines follow the rules of --env-file')
  flyrpc('stop', 'notes')
  await one.goto(`${url}/app/notes?tab=variables`)
  await shows('[data-state="stopped"]')
  await one.click('[data-list="env"] [data-paste]')
  await shows('dialog[open] [data-starts]', 'notes is stopped')
  await one.fill('dialog[open] textarea', 'TIMEOUT=30   # seconds\nURL="x:${TIMEOUT}"\nPORT=80')
  await look('paste')
  let failures = 0
  await one.route('**/v1/changes/*', (route) => (failures++ < 2 ? route.abort() : route.continue()))
  await submit()
  await shows('[data-variable="URL"] code', /^x:30$/)
  await shows('[data-variable="TIMEOUT"] code', /^30$/)
  await shows('[data-remark]', 'PORT')
  await shows('[data-state="running"]')

  step('the page has followed that change through failed requests')
  await one.locator('[data-doing]').waitFor({ state: 'detached' })
  check(failures > 2 && (await one.locator('[data-failed]').count()) === 0, 'the page gave up')
  await one.unrouteAll()

  step('a collaborator who is removed keeps no variable')
  flyrpc('apps', 'share', 'notes', 'bob')
  const bob = await page(chrome)
  await signIn(bob, process.env.BOB_TOKEN)
  await bob.goto(`${url}/app/notes?tab=variables`)
  await shows('[data-variable="TIMEOUT"]', '', bob)
  flyrpc('apps', 'unshare', 'notes', 'bob')
  await bob.locator('[data-variable="TIMEOUT"]').waitFor({ state: 'detached' })
  await bob.close()

  step('an app without replicas is not called live')
  flyrpc('scale', 'notes', '0')
  await one.goto(`${url}/deploy?app=notes`)
  await one.check('[name="kind"][value="upload"]')
  await one.locator('input[webkitdirectory]').setInputFiles(process.env.DASH_DIRECTORY)
  await one.click('ol .button.main')
  await shows('[data-live]', 'notes has no replicas')
  check(!/is live|check health/.test(await one.innerText('ol')), 'the page claims a healthy app')
  await look('idle')

  step('a queue says when a job ended, asks before it deletes a schedule, and admits a cut list')
  await one.goto(`${url}/work?q=thumbs`)
  await shows('[data-job]', /finished \d+ \w+ ago/)
  await look('queue')
  const schedule = one.locator('[data-job]', { hasText: 'scheduled at' })
  await schedule.getByRole('button').click()
  await shows('dialog[open]', '0 3 * * *')
  check(json('work', 'list', 'thumbs').some((job) => job.times), 'the schedule was deleted unasked')
  await submit()
  await schedule.waitFor({ state: 'detached' })
  await one.goto(`${url}/work?q=many`)
  await shows('[data-more]', '100 of 101')
  const wrong = one.wrong.filter((words) => !words.includes('ERR_FAILED'))
  check(wrong.length === 0, `the page complained: ${wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
