/* This is the browser's part of dashboard/web_return.sh. DASH_TOKEN is an invite, and PROFILE a new directory. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { browser, check, lookAt, page, profile, signIn, until, url } from './lib.mjs'

const LIVE = '[data-link="live"]'
const session = (one) =>
  one.evaluate(async () => {
    const response = await fetch(window.early.prefix + '/v1/session')
    return { status: response.status, ...(await response.json()) }
  })

const phone = await browser()
let laptop = await profile(process.env.PROFILE)
try {
  const second = await page(phone, { width: 390 })
  let first = laptop.pages()[0]
  await signIn(first)
  const invited = await session(first)

  // Browsers ignore the port of a cookie, so this server stands for an app beside the dashboard.
  const received = []
  const app = createServer((request, response) => response.end(String(received.push(request.headers.cookie ?? ''))))
  await once(app.listen(0, '127.0.0.1'), 'listening')
  const visitor = await laptop.newPage()
  for (const path of ['/', '/v1/session', '/s/']) {
    await visitor.goto(`http://${new URL(url).hostname}:${app.address().port}${path}`)
  }
  app.close()
  check(received.length >= 3 && received.join('') === '', `an app has received the cookies [${received}]`)
  await laptop.close()

  laptop = await profile(process.env.PROFILE)
  first = laptop.pages()[0]
  await first.goto(url)
  await first.waitForSelector(`${LIVE}, #token`)
  check((await session(first)).subject === 'bob', 'closing the browser has signed the user out')
  await first.click('[data-who]')
  await first.click('[data-add-device]')
  const unused = await first.getAttribute('[data-device-node="b"]', 'href')
  await lookAt(first, 'add-device')

  // The server closes the first token's socket within a second of its expiry. The open dialog shows that the page went on.
  await until("the first token's expiry", () => Date.now() > Date.parse(invited.expires) + 3000)
  await first.waitForSelector(`${LIVE}, #token`)
  check(await first.isVisible('[data-device-link]'), "the page has not outlasted the first token's expiry")

  await first.click('[data-add-device]')
  await second.goto(await first.getAttribute(`[data-device-node="b"]:not([href="${unused}"])`, 'href'))
  await second.click('[data-signin] button.main')
  await second.waitForSelector(LIVE)
  const added = await session(second)
  check(added.subject === 'bob' && added.scopes.join() === invited.scopes.join() && 'renew_in_s' in added, `the second device has ${JSON.stringify(added)}`)

  execFileSync('flyrpc', ['users', 'remove', 'bob'])
  for (const one of [first, second]) {
    await one.waitForSelector('#token')
    const { status, error } = await session(one)
    check(status === 401 && /revoked/.test(error.message), `a removed user gets ${status} ${error?.message}`)
  }
} finally {
  await laptop.close()
  await phone.close()
}
