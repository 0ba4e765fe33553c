/* work - queues in the page: their depth, a job that failed and is tried again, and one that is cancelled. */
import { browser, check, order, page, signIn, url } from './lib.mjs'

const chrome = await browser()
try {
  const one = await page(chrome, { width: 1280, height: 900, scheme: 'dark', zone: 'Europe/Berlin' })
  await one.goto(url)
  await signIn(one)
  await one.goto(`${url}/work`)
  const row = one.locator('[data-queue="thumbs"]')
  await row.waitFor()
  check((await row.innerText()).includes('3'), 'the queue does not tell its depth')
  const job = one.locator('[data-job]')
  check((await job.innerText()).includes('no such picture'), 'the failed job does not say why')
  if (process.env.SHOTS !== undefined) {
    await one.screenshot({ path: `${process.env.SHOTS}/work.png` })
  }
  await job.getByRole('button', { name: 'Retry' }).click()
  await job.waitFor({ state: 'detached' })
  await row.getByRole('link').click()
  await one.locator('main h1', { hasText: 'thumbs' }).waitFor()
  await one.locator('[data-job]').nth(3).waitFor()
  if (process.env.SHOTS !== undefined) {
    await one.waitForTimeout(4500)
    await one.screenshot({ path: `${process.env.SHOTS}/queue.png` })
  }
  await one.locator('[data-job]').first().getByRole('button', { name: 'Cancel' }).click()
  await one.locator('[data-job]', { hasText: 'it was cancelled' }).waitFor()
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)

  await order('start_worker')
  await one.goto(`${url}/work?q=slow`)
  await one.locator('[data-job]', { hasText: 'working for' }).getByRole('button', { name: 'Cancel' }).click()
  await one.locator('[data-outcome]', { hasText: 'runs on until the worker notices' }).waitFor()

  await order('stop_peers')
  await one.goto(`${url}/work`)
  await one.locator('[data-absent]', { hasText: 'attic and cellar' }).waitFor()
  check(!(await one.innerText('main')).includes('No queues'), 'the queues are called empty')
  console.log('queues in the page are right')
} finally {
  await chrome.close()
}
