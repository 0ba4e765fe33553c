/*
 * usage - the pages Usage and History, for the lab of dashboard/web_usage.sh.
 */
import { readFileSync } from 'node:fs'
import { browser, check, failed, lookAt, page, signIn, url } from './lib.mjs'

let now = ''
const chrome = await browser()
try {
  const one = await page(chrome, { width: 1440 })
  const shows = (selector, hasText) => one.locator(selector, { hasText }).first().waitFor()
  async function look(name) {
    for (const width of [390, 1440]) {
      await one.setViewportSize({ width, height: 900 })
      await lookAt(one, `${name}-${width}`)
    }
  }
  await signIn(one)

  now = 'usage by user, with the bars of the chosen measure'
  await one.goto(`${url}/usage`)
  await shows('[data-period]', /4 reservations .* 2 still running/)
  await one.locator('[data-measure="device-gpu"]').click()
  await shows('thead', 'gpu hours')
  check((await one.locator('[data-usage]').first().getAttribute('data-usage')) === 'ana', 'the largest row is not the first')
  check((await one.locator('[data-usage] .drawn i').count()) === 2, 'not only the users of GPUs have bars')
  await look('usage')

  now = 'usage by label, and its CSV'
  await one.getByLabel('Sum by').selectOption('label')
  await shows('[data-usage="vision"]', 'vision')
  const [saved] = await Promise.all([one.waitForEvent('download'), one.getByRole('button', { name: 'Download CSV' }).click()])
  check(/^label,since,.*\nvision,/s.test(readFileSync(await saved.path(), 'utf8')), 'the file is not the report by label')

  now = 'the history has each author, each reason as text, and the death of a node'
  await one.goto(`${url}/history`)
  await shows('tbody tr', /ada.*pi-3\s*was cordoned\s*“a new card”/s)
  await shows('tbody tr', /bob.*pi-4\s*was cordoned/s)
  await shows('tbody tr', /destroyed\s*for benjamin-with-a-long-name, with gpu 0,1,2: “<b>repair<\/b>”/)
  await shows('tbody tr', 'Node b: stopped answering')
  await look('history')

  now = 'a search finds what lies thousands of events back'
  await one.locator('[data-filter]').fill('Zoe')
  await shows('tbody tr', /reserved\s*for zoe/)
  await shows('tbody tr', /expired\s*for zoe/)
  check((await one.locator('tbody tr').count()) === 2, 'the search shows other events too')
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
