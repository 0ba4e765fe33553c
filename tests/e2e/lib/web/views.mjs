/*
 * views - every view at 200 % of a small screen, where nothing may be wider than that, with reduced motion,
 * in both colours through axe; how a machine is added; and that signing in says who one is and leads back.
 */
import { axe, browser, check, failed, page, signIn, tabTo, token, until, url, whileStill } from './lib.mjs'

const chrome = await browser()
let now = ''
function step(words) {
  now = words
  console.log(words)
}
try {
  const one = await page(chrome, { width: 640, height: 450, motion: 'reduce', zone: 'Asia/Singapore' })
  async function look() {
    const wide = await one.evaluate(() => document.documentElement.scrollWidth - window.innerWidth)
    check(wide <= 0, `${wide} px wider than the screen`)
    check((await one.evaluate(() => document.getAnimations().length)) === 0, 'something moves')
    for (const colorScheme of ['dark', 'light']) {
      const { serious } = await whileStill(one, colorScheme, () => axe(one))
      check(serious.length === 0, `${colorScheme}: ${JSON.stringify(serious)}`)
    }
  }

  const network = await one.context().newCDPSession(one)
  const responses = { reused: 0, fresh: 0 }
  await network.send('Network.enable')
  network.on('Network.responseReceived', ({ response }) => {
    if (response.url.includes('/v1/')) {
      responses[response.connectionReused ? 'reused' : 'fresh']++
    }
  })

  step('a pasted token says who one is, and what is no token says nothing')
  await one.goto(`${url}/members?q=a`)
  await one.locator('#token').fill('v4.public.nonsense')
  check((await one.locator('form dd').count()) === 0, 'nonsense has a name')
  await one.locator('#token').fill(token)
  await one.locator('form dd', { hasText: 'admin' }).first().waitFor()
  await look()
  await one.keyboard.press('Enter')
  await one.locator('[data-link="live"]').waitFor()
  check(one.url() === `${url}/members?q=a`, `signing in led to ${one.url()}`)

  for (const path of ['/overview', '/vms', '/machines', '/machine/sin-01', '/members', '/history', '/useless', '/users']) {
    step(path)
    await one.goto(url + path)
    await one.locator('.same code').first().waitFor()
    await look()
  }

  step('how a machine is added, by the keyboard')
  await one.goto(`${url}/machines?add=1`)
  await one.locator('dialog[open]').waitFor()
  await one.keyboard.press('Escape')
  await until('the focus to return from the dialog', () => one.evaluate(() => document.activeElement?.matches('[data-add]')))
  await one.keyboard.press('Enter')
  await one.locator('dialog[open]', { hasText: 'flynode join' }).waitFor()
  await one.locator('dialog [data-client]').waitFor()
  await look()
  await tabTo(one, 'dialog [data-way="ssh"] button')
  await one.keyboard.press('Enter')
  check((await one.evaluate(() => getSelection()?.toString())) === 'flyrpc machines add USER@HOST', 'another command is selected')
  await tabTo(one, 'dialog [data-client]')
  const [download] = await Promise.all([one.waitForEvent('download'), one.keyboard.press('Enter')])
  check((await download.failure()) === null && download.suggestedFilename() === 'flyrpc-linux-amd64', 'the client was not downloaded')
  await one.keyboard.press('Escape')
  await one.locator('dialog[open]').waitFor({ state: 'detached' })

  step('one who was signed out by the node is told so, and one who left is not')
  await one.context().clearCookies()
  await one.reload()
  await one.locator('h1', { hasText: 'You are signed out, admin' }).waitFor()
  await one.locator('form .note', { hasText: 'ended elsewhere' }).waitFor()
  await signIn(one)
  await one.locator('.tabs button').click()
  await one.locator('[data-leave]').click()
  await one.locator('#token').waitFor()
  check((await one.locator('form .note').count()) === 0, 'one who left is told why')

  step('an invite lets its person in, once')
  const invite = process.env.DASH_INVITE ?? ''
  await one.locator('#token').fill(invite)
  await one.keyboard.press('Enter')
  await one.locator('[data-link="live"]').waitFor()
  await one.goto('about:blank') // the page that knows the token could sign in again by itself
  await one.context().clearCookies()
  await one.goto(url)
  await one.locator('h1', { hasText: 'You are signed out, ada' }).waitFor()
  await one.locator('#token').fill(invite)
  await one.keyboard.press('Enter')
  await one.locator('#token-error', { hasText: 'already used' }).waitFor()
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
  step(`the browser keeps its connections: ${JSON.stringify(responses)}`)
  check(responses.reused > responses.fresh, 'most requests needed a new connection')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
