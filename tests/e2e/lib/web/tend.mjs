/* tend - the pages follow a board that goes down and a cleaning that fails. */
import { execFileSync } from 'node:child_process'
import { lookAtBoth, shows } from './forms.mjs'
import { browser, check, failed, order, page, signIn, until, url } from './lib.mjs'

const NEWS = '[aria-labelledby="news-title"] li'

let now = 'signing in'
const chrome = await browser()
try {
  const one = await page(chrome, { width: 1440, height: 900 })
  const verdict = () => one.innerText('[data-verdict] h1')
  await signIn(one)

  now = 'tend is missing'
  await shows(one, '[data-trouble]', /no `?flyrpc machines tend`? cleans or checks pi-01/)
  check(!(await verdict()).includes('healthy'), 'a lab without tend is healthy')

  now = 'no user is told of health while the checks find that, are slow, or fail'
  const ana = await page(chrome, { width: 1440, height: 900 })
  await signIn(ana, process.env.ANA_TOKEN)
  await shows(ana, '[data-trouble]', /no `?flyrpc machines tend`? cleans or checks pi-01/)
  for (const [answer, words] of [[() => undefined, 'Checking the cluster'], [(route) => route.abort(), 'Cluster has 1 problem']]) {
    await ana.route('**/v1/checks', answer)
    await ana.reload()
    await shows(ana, '[data-verdict] h1', words)
  }
  await ana.context().close()

  now = 'a board goes down, and a cleaning fails'
  await order('start_tend')
  await order('use_board')
  await order('board_off', 2)
  await shows(one, '[data-verdict] h1', '1 machine is down, 1 machine fails its cleaning')
  await shows(one, '[data-trouble]', /pi-02: Down since .*tcp:22/)
  await shows(one, '[data-trouble]', /pi-01: Cleaning since .*failed with “exit code 1/)
  await shows(one, NEWS, 'pi-02 failed its check and went down')
  await shows(one, NEWS, 'pi-01 failed its cleaning')
  await lookAtBoth(one, 'overview')

  now = 'a search finds each state, also of a machine that is cordoned too'
  execFileSync('flyrpc', ['machines', 'cordon', 'pi-02'])
  for (const [word, name, tag] of [['cleaning', 'pi-01', 'cleaning fails'], ['cordoned', 'pi-02', 'cordoned'], ['down', 'pi-02', 'cordoned']]) {
    await one.goto(`${url}/machines?q=${word}`)
    await shows(one, `[data-machine="${name}"] .tag`, tag)
    check((await one.locator('[data-machine]').count()) === 1, `"${word}" finds another machine too`)
  }
  await one.getByRole('button', { name: 'Declare ready: pi-02' }).waitFor()
  await shows(one, '[data-trouble]', '1 machine is down')
  await lookAtBoth(one, 'ailing')

  now = 'both recover'
  await one.goto(`${url}/overview`)
  await order('repair')
  await order('board_on', 2)
  await shows(one, NEWS, 'pi-01 was cleaned and became ready')
  await shows(one, NEWS, 'pi-02 passed its check and became ready')
  await until('a calm overview', async () => (await one.locator('[data-trouble]', { hasText: /pi-0|machine (is|fails)/ }).count()) === 0)
  await one.goto(`${url}/history`)
  for (const row of [/pi-02\s*failed its check and went down\s*“tcp:22/, /pi-01\s*failed its cleaning\s*“exit code 1/, /pi-01\s*was cleaned and became ready/]) {
    await shows(one, 'tbody tr', row)
  }
  await lookAtBoth(one, 'care-history')
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
