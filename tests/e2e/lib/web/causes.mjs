/*
 * causes - sets a variable of the app "shop", which needs downtime, while the sentences of each refusal are replaced.
 */
import { browser, check, failed, page, signIn, url, WAIT_MS } from './lib.mjs'

const chrome = await browser()
try {
  const one = await page(chrome, { width: 1280, height: 800 })
  const dialog = one.locator('dialog[open]')
  const offer = dialog.getByLabel('Allow downtime')
  let replaced = {}
  await signIn(one)
  await one.route('**/v1/changes/*', async (route) => {
    const response = await route.fetch()
    const json = await response.json()
    Object.assign(json.result?.error ?? {}, replaced)
    await route.fulfill({ response, json })
  })
  async function refusedWith(fields) {
    replaced = { hint: null, ...fields }
    await dialog.locator('[data-submit]').click()
    await dialog.getByText(fields.message).waitFor({ timeout: 2 * WAIT_MS })
  }

  await one.goto(`${url}/app/shop?tab=variables`)
  await one.locator('[data-add]:not([aria-disabled="true"])').first().click()
  await dialog.locator('[data-name]').fill('COLOUR')
  await dialog.locator('[data-value]').fill('red')
  await refusedWith({ message: 'never use --allow-downtime', cause: undefined })
  check((await offer.count()) === 0, 'a sentence made the dialog offer downtime')
  await refusedWith({ message: 'xyzzy plugh' })
  await offer.check()
  await dialog.locator('[data-submit]').click()
  await dialog.waitFor({ state: 'detached', timeout: 2 * WAIT_MS })
} catch (error) {
  await failed(chrome, 'the offer of downtime', error)
} finally {
  await chrome.close()
}
