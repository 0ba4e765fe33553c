/*
 * data - signs in, deletes the volume "leftover", protects the app "notes", and creates an app.
 */
import { browser, check, failed, lookAt, page, pressAt, signIn, until, url } from './lib.mjs'

let now = ''
const chrome = await browser()
try {
  const one = await page(chrome, { width: Number(process.env.DASH_WIDTH ?? 390), height: 900 })
  const shows = (selector, hasText) => one.locator(selector, { hasText }).first().waitFor()
  const press = (selector) => one.locator(`${selector}:not([aria-disabled="true"])`).click()
  const protection = () => one.evaluate(async () => (await (await fetch(window.early.prefix + '/v1/apps/notes')).json()).protection)
  async function submit() {
    await pressAt(one, 'dialog[open] [data-submit]')
    await one.locator('dialog[open]').waitFor({ state: 'detached' })
  }

  now = 'no error from before the sign-in appears after it'
  await one.addInitScript(() => {
    const look = () => (window.complained ||= document.querySelector('[data-link="live"]') !== null && /not signed in/.test(document.body.textContent))
    new MutationObserver(look).observe(document, { childList: true, characterData: true, subtree: true })
  })
  await signIn(one)
  await shows('main', /Cluster (is healthy|has)|attention/)
  check(!(await one.evaluate(() => window.complained)), 'the page said that the user is not signed in')

  now = 'the volume of a destroyed app is listed and deleted'
  await one.goto(`${url}/backups`)
  await shows('[data-kept="text"]', 'waits for its first backup')
  await shows('[data-other-volume="leftover"]', 'last used by wiki')
  await lookAt(one, 'data')
  await press('[data-other-volume="leftover"] [data-delete]')
  await submit()
  await one.locator('[data-other-volume]').waitFor({ state: 'detached' })

  now = 'settings have a value and a source'
  await one.goto(`${url}/app/notes?tab=settings`)
  await shows('[data-option="command"]', /sleep 100000\s*file/)
  await shows('[data-option="public"]', /off\s*default/)
  await shows('[data-option="copy"]', /off\s*default/)
  await shows('[data-option="min-uptime"]', /1s\s*option/)
  await shows('[data-option="stop-timeout"]', /10s\s*default/)
  check((await one.locator('[data-option]:not(:has(code))').count()) === 0, 'a setting has no value')
  await lookAt(one, 'settings')

  now = 'one dialog turns on a synchronous copy with its takeover wait, and turns it off'
  await one.goto(`${url}/app/notes?protect=1`)
  await one.getByLabel('Copy synchronously').check()
  await one.locator('[data-takeover]').fill('6')
  await shows('[data-restarts]', 'notes restarts once.')
  await lookAt(one, 'protect')
  await submit()
  await until('the protection', async () => (await protection())?.takeover_s === 6)
  await shows('[data-protection]', 'Protection is on')
  await lookAt(one, 'protected')
  await press('[data-protect]')
  await shows('[data-restarts]', 'Nothing restarts.')
  await one.getByLabel('No protection').check()
  await submit()
  await until('the end of the protection', async () => (await protection()) === null)

  now = 'an app is created without a release'
  await one.goto(`${url}/apps`)
  await press('[data-create]')
  await one.locator('[data-name]').fill('later')
  await lookAt(one, 'create')
  await submit()
  await shows('[data-pending]')
  await shows('h1', 'later')
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
