/*
 * events - signs in, leaves an EventSource open on a page without scripts, and prints the number of each
 * event that comes. SIGTERM ends it; it fails if the browser gave up.
 */
import { once } from 'node:events'
import { browser, check, page, token, url } from './lib.mjs'

const chrome = await browser([], { handleSIGTERM: false }) // or it would be gone before the last look
try {
  const one = await page(chrome)
  one.on('response', async (response) => {
    if (!response.ok()) {
      console.error(response.status(), response.url(), await response.text().catch(() => ''))
    }
  })
  one.on('requestfailed', (request) => console.error(request.url(), request.failure()?.errorText))
  await one.goto(`${url}/licenses.txt`)
  await one.evaluate(async (with_) => {
    await fetch('/v1/session', { method: 'POST', body: JSON.stringify({ token: with_ }) })
    window.seen = []
    window.source = new EventSource('/v1/events')
    window.source.addEventListener('change', (event) => window.seen.push(JSON.parse(event.data).seq))
    window.source.addEventListener('reset', (event) => window.seen.push(event.data))
    await new Promise((resolve) => window.source.addEventListener('open', resolve, { once: true }))
  }, token)
  console.log('open')
  const over = once(process, 'SIGTERM').then(() => true)
  const pause = () => new Promise((resolve) => setTimeout(resolve, 50))
  do {
    for (const seq of await one.evaluate(() => window.seen.splice(0))) {
      console.log(seq)
    }
    check((await one.evaluate(() => window.source.readyState)) !== 2, 'the browser gave up')
  } while (!(await Promise.race([over, pause()])))
} finally {
  await chrome.close()
}
