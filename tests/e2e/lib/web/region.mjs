/* region - the cards and the search of listed machines. With PICTURES, it writes the LAN guide's picture there. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { browser, check, failed, lookAt, page, signIn, until, url } from './lib.mjs'

const launch = (name, where, cores) => execFileSync('flyrpc', ['launch', '--region=SIN', `--name=${name}`, `--where=${where}`, `--cores=${cores}`, `--memory=${3 * cores}`, '--timeout=30s'])

let now = 'the overview'
const chrome = await browser()
try {
  const one = await page(chrome, { width: 1440, height: 720, scheme: 'light' })
  const shows = (selector, hasText) => one.locator(selector, { hasText }).first().waitFor()
  await signIn(one)
  await shows('main', 'machines were added')
  check(!/(was|were) (un)?cordoned/.test(await one.locator('main').innerText()), 'a claim is no news')

  now = 'the cards during launches'
  await one.goto(`${url}/machines?region=SIN`)
  await shows('[data-machine="sin-01"] [data-labels]', 'gpu=a100')
  await shows('[data-machine="sin-01"]', /10\.0\.1\.1 · SIN · peer (alpha|beta)/)
  launch('train', 'gpu=h100', 16)
  launch('db', 'ssd,rack=2', 4)
  launch('build', 'rack=3', 6)
  launch('render', 'gpu=a100', 4)
  await shows('[data-machine="sin-01"] [data-use="cores"]', '4 of 16')
  await shows('[data-machine="sin-01"] [data-use="memory"]', '12 GB of 64 GB')
  await shows('[data-machine="sin-01"] ul', 'render')
  check(!(await one.locator('main').innerText()).includes('not measured'), 'the cards show only what is known')
  if (process.env.PICTURES) {
    const session = await one.context().newCDPSession(one)
    const { data } = await session.send('Page.captureScreenshot', { format: 'webp', quality: 85 })
    writeFileSync(`${process.env.PICTURES}/region-light.webp`, Buffer.from(data, 'base64'))
  }
  await lookAt(one, 'region')
  await one.setViewportSize({ width: 390, height: 800 })
  await lookAt(one, 'region-narrow')

  now = 'the search'
  await one.getByLabel('Find a machine').fill('GPU')
  await until('the two GPU machines', async () => (await one.locator('[data-machine]').count()) === 2)
  await one.getByLabel('Find a machine').fill('tpu')
  await shows('main', 'No machine matches')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
