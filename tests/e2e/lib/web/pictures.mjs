/* pictures - takes the pictures of docs/img from the cluster that pictures.sh has set up, and writes them to PICTURES. */
import { writeFileSync } from 'node:fs'
import { browser, failed, page, signIn, url, whileStill } from './lib.mjs'

const LOAD_MS = 4000 // charts and logs have no state that says "complete"

let now = ''
const chrome = await browser()
try {
  const one = await page(chrome, { width: 1280, height: 800 })
  const session = await one.context().newCDPSession(one)
  async function take(name, scheme, path, prepare = async () => {}) {
    now = name
    await one.goto(url + (path === '/' ? '/overview' : path))
    await one.locator('[data-link="live"] main h1').waitFor()
    await whileStill(one, scheme, async () => {
      await one.waitForTimeout(LOAD_MS)
      await prepare()
      const { data } = await session.send('Page.captureScreenshot', { format: 'webp', quality: 85 })
      writeFileSync(`${process.env.PICTURES}/${name}-${scheme}.webp`, Buffer.from(data, 'base64'))
    })
  }
  await signIn(one)

  await take('overview', 'dark', '/')
  await take('app', 'light', '/app/photos')
  await take('metrics', 'dark', '/app/photos?tab=metrics')
  await take('releases', 'dark', '/app/photos?tab=releases')
  await take('machines', 'light', '/machines')
  await take('add-machine', 'light', '/machines', async () => {
    await one.getByRole('button', { name: 'Add a machine' }).click()
    await one.getByRole('button', { name: 'Create a join command' }).click()
    await one.locator('dialog[open] code', { hasText: 'fly-join-1' }).waitFor()
  })
  await take('useless', 'light', '/useless')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
