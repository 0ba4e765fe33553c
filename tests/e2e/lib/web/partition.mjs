/* partition - a user's pages while the peer host2 is cut off, and then the browser. DASH_KEY is the hash of the dashboard's key. */
import { fill, lane, lookAtBoth, press, shows, submit } from './forms.mjs'
import { browser, check, failed, order, page, signIn, token, url } from './lib.mjs'

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser([`--ignore-certificate-errors-spki-list=${process.env.DASH_KEY}`])
try {
  const one = await page(chrome, { width: 1440, height: 900 })
  const go = (name) => one.locator('.side nav').getByRole('link', { name }).click()
  const lacks = async (selector, words) => check(!words.test(await one.locator(selector).innerText()), `${selector} says ${words}`)

  step('a reservation over HTTPS')
  await signIn(one, token, '/')
  await press(one, 'Reserve sin-1')
  await fill(one, { Name: 'far' })
  await submit(one)
  await shows(one, '[data-sums]', '2 of 3 machines are free')

  step('a peer is cut off')
  await order('silence', 2)
  await shows(one, `${lane('sin-2')} [data-free]`, 'unreachable')
  await shows(one, '[data-sums]', '1 of 3 machines is free')
  await shows(one, '[data-own] [data-unobserved]', 'last known')
  await shows(one, 'main', 'host2 is dead')
  await shows(one, '[data-own] [data-absent]', 'host2 does not answer')
  check((await one.locator('[data-ended]').count()) === 0, 'a reservation counts as ended because its peer is silent')
  await press(one, 'Reserve fra-1')
  await fill(one, { Name: 'near' })
  await submit(one)
  await lookAtBoth(one, 'partition-reservations')
  await one.locator(lane('sin-2')).getByRole('link').click()
  await shows(one, '.facts', /when last heard.*Last served by\s*host2, which is dead/s)
  await shows(one, '[data-bookings] [data-absent]', 'host2 does not answer')
  await lacks('[data-bookings]', /Nobody has booked/)
  await lookAtBoth(one, 'partition-machine')
  await go('Overview')
  await shows(one, '[data-verdict]', /1 allocation reserves capacity.*state of 1 VM is unknown.*1 of 3 machines\s+is served, but full\./s)
  await lookAtBoth(one, 'partition-overview')

  step('the map marks the region, and its lights lead to the machines')
  await go('Useless machine')
  await shows(one, '[data-regions]', 'Singapore: unreachable')
  await shows(one, '[data-says]', 'host2 does not answer')
  await lacks('[data-says]', /"host": true/)
  await lookAtBoth(one, 'partition-map')
  await one.locator('.dark[data-light="SIN"] .light').click()
  await one.waitForURL(`${url}/machines?region=SIN`)

  step('the peer returns')
  await go('Reservations')
  await order('hear', 2)
  await shows(one, `${lane('sin-2')} [data-free]`, 'now')
  await one.locator('[data-unobserved]').waitFor({ state: 'detached' })

  step('the browser is cut off, and an admin releases its reservation meanwhile')
  await order('silence', 3)
  await shows(one, '.outage', 'Connection lost')
  await shows(one, `${lane('sin-2')} [data-free]`, 'unknown')
  await lacks('[data-sums]', /free/)
  await order('admin', 'destroy', await one.locator('[data-own] [data-vm]', { hasText: 'far' }).getAttribute('data-vm'), '--reason', 'maintenance')
  await order('hear', 3)
  await shows(one, '[data-ended]', /far on sin-1.*released it: maintenance/s)
  await shows(one, '[data-sums]', '2 of 3 machines are free')

  const wrong = one.wrong.filter((words) => !/status of 50[34]|net::ERR_|WebSocket/.test(words))
  check(wrong.length === 0 && one.outside.length === 0, `the page has complained, or left its host: ${wrong} ${one.outside}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
