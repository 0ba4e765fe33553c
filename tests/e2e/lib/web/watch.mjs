/*
 * watch - leaves the first page of the dashboard open, untouched, and prints what it shows whenever that
 * changes: a line with the time in ms and the words. SIGTERM ends it; it fails if the page complained.
 *
 *   node watch.mjs chrome|firefox PROGRAM
 *
 * Driven over WebDriver BiDi, which both browsers speak.
 */
import { createRequire } from 'node:module'
import { signIn, url, WAIT_MS, web } from './lib.mjs'

const puppeteer = createRequire(`${web}/package.json`)('puppeteer-core')
const [browser, executablePath] = process.argv.slice(2)

const one = await puppeteer.launch({
  browser,
  executablePath,
  protocol: 'webDriverBiDi',
  timeout: 5 * WAIT_MS, // a new profile on a busy machine
  handleSIGTERM: false, // it would end the browser before the last look
  args: browser === 'chrome' && process.getuid() === 0 ? ['--no-sandbox'] : [],
})
try {
  const page = await one.newPage()
  const wrong = []
  page.setDefaultTimeout(WAIT_MS)
  await signIn(page) // before that the refused WebSocket is an error to Firefox
  page.on('pageerror', (error) => wrong.push(String(error)))
  page.on('console', (message) => message.type() === 'warn' && wrong.push(message.text()))
  await page.evaluate(() => {
    window.said = []
    let last = ''
    const look = () => {
      const words = document.querySelector('main').innerText.replaceAll(/\s+/g, ' ')
      if (words !== last) {
        window.said.push(`${Date.now()} ${words}`)
        last = words
      }
    }
    look()
    new MutationObserver(look).observe(document.body, { subtree: true, childList: true, characterData: true })
  })
  // it may come twice: timeout(1) sends it to its child, and then to its group
  const over = new Promise((resolve) => process.on('SIGTERM', () => resolve(true)))
  const pause = () => new Promise((resolve) => setTimeout(resolve, 50))
  do {
    for (const line of await page.evaluate(() => window.said.splice(0))) {
      console.log(line)
    }
  } while (!(await Promise.race([over, pause()])))
  if (wrong.length > 0) {
    throw new Error(`the page at ${url} complained: ${wrong.join('; ')}`)
  }
} finally {
  await one.close()
}
