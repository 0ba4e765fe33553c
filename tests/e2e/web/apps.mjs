/*
 * apps - what a person does with apps on a phone's screen, with nothing but the keyboard. DASH_GIT is the address of
 * one's code, and the command DASH_COMMIT changes that. With SHOTS pictures go there.
 */
import { execFileSync } from 'node:child_process'
import { browser, check, failed, lookAt, page, pressAt, signIn, tabTo, until, url } from './lib.mjs'

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser()
try {
  const one = await page(chrome, { width: 390, height: 844, scheme: 'dark' })
  const look = (name) => lookAt(one, name)
  const press = (selector) => pressAt(one, selector)
  const idle = () => one.locator('[data-doing]').waitFor({ state: 'detached', timeout: 60_000 })
  const release = (number) => one.locator('.is', { hasText: `release ${number},` }).waitFor({ timeout: 60_000 })

  step('an address is checked, and nothing starts before the button')
  await signIn(one)
  await one.goto(`${url}/apps`)
  await one.locator('main', { hasText: 'No apps yet' }).waitFor()
  await look('apps-none')
  await press('.head a[href="/deploy"]')
  await one.waitForURL(`${url}/deploy`)
  await tabTo(one, '#source')
  await one.keyboard.type(process.env.DASH_GIT)
  await one.keyboard.press('Enter')
  await one.locator('[data-name]').waitFor({ timeout: 60_000 })
  await look('deploy-checked')
  check((await one.locator('[data-name]').inputValue()) === 'shop', 'its name is another')

  step('it is deployed, and answers')
  await press('ol .button.main')
  await one.locator('[data-live]').waitFor({ timeout: 120_000 })
  await look('deploy-live')
  await press('[data-live] a[href="/app/shop"]')
  await release(1)
  await until('the first line of its log', async () => (await one.locator('[role="log"]').innerText()).includes('one'))
  await one.locator('[data-usage]').waitFor()
  await look('app')
  const log = await one.evaluate(async (path) => (await fetch(path)).text(), await one.locator('[data-download]').getAttribute('href'))
  check(log.includes('out one'), 'the log that is downloaded is another')
  await press('[data-download] + button')
  await press('dialog .danger')
  await until('an empty log', async () => !(await one.locator('[role="log"]').innerText()).includes('one'))

  step('more copies, larger ones')
  await press('.tools button:nth-of-type(2)')
  await one.keyboard.press('ArrowUp')
  await one.keyboard.press('Enter')
  await one.locator('.bar', { hasText: '2 replicas' }).waitFor({ timeout: 60_000 })
  await idle()
  await press('.tools button:nth-of-type(2)')
  await one.keyboard.press('Tab')
  await one.keyboard.type('200')
  await one.keyboard.press('Enter')
  await release(2)
  await idle()

  step('its code has changed: the same way again, and back')
  execFileSync('sh', ['-c', process.env.DASH_COMMIT])
  await one.goto(`${url}/deploy`)
  await tabTo(one, '#source')
  await one.keyboard.type(process.env.DASH_GIT)
  await one.keyboard.press('Enter')
  await press('ol .button.main')
  await one.locator('[data-live]').waitFor({ timeout: 120_000 })
  await one.goto(`${url}/app/shop`)
  await release(3)
  await one.locator('[data-release="3"]', { hasText: 'It says two' }).waitFor()
  await press('[data-release="2"] button')
  await release(4)
  await idle()
  await press('[data-update]')
  await release(5)
  await idle()
  check((await one.locator('[data-failed]').count()) === 0, 'the page says that something failed')
  await press('.tools .danger')
  await press('dialog .danger')
  await one.locator('main', { hasText: 'App not found' }).waitFor({ timeout: 60_000 })
  await idle()

  step('an address that cannot be read says why')
  await one.goto(`${url}/deploy`)
  await tabTo(one, '#source')
  await one.keyboard.type(new URL('/nothing.git', process.env.DASH_GIT).href)
  await one.keyboard.press('Enter')
  await one.locator('[data-said]', { hasText: 'git cannot clone' }).waitFor({ timeout: 60_000 })
  await look('deploy-fails')

  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
  check(one.outside.length === 0, `requests to others: ${one.outside.join(' ')}`)
  step('done')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
