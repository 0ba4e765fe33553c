/*
 * compose - a day's work on a phone's screen, with only the keyboard. DASH_IMAGE is an image with /nginx, DASH_NAMES the
 * address that serves apps by name, and DASH_READER another user's token. With SHOTS, pictures go to that directory.
 */
import { execFileSync } from 'node:child_process'
import { createServer, get } from 'node:http'
import { browser, check, failed, lookAt, page, pressAt, signIn, tabTo, until, url, WAIT_MS } from './lib.mjs'

const MARKUP = '<img src=x onerror=alert(1)><b>hi</b>'
const SECRET = 'hunter2-secret'
const compose = `name: shop
services:
  web:
    image: ${process.env.DASH_IMAGE}
    ports: ["8080:80"]
    depends_on: [api]
    environment:
      API_PORT: "3000"
      GREETING: "${MARKUP}"
    healthcheck: {test: '[ "$$GREETING" != hold ]', start_period: 1h}
    volumes: ["./web.conf:/web.conf:ro"]
    command:
      - /bin/sh
      - -c
      - echo "$$GREETING"; /bin/sed "s/API_PORT/$$API_PORT/" /web.conf >/tmp/conf; exec /nginx -e stderr -c /tmp/conf
  api:
    image: ${process.env.DASH_IMAGE}
    volumes: ["./api.conf:/api.conf:ro", "stock:/stock"]
    command: [/nginx, -e, stderr, -c, /api.conf]
volumes:
  stock:
`
const conf = (server) => `daemon off; pid /tmp/pid; error_log stderr; events {} http { access_log off; server { ${server} } }\n`
const files = {
  'web.conf': conf('listen 80; location / { return 200 "shop"; } location /api { proxy_pass http://api:API_PORT; }'),
  'api.conf': conf('listen 3000; return 200 "stock";'),
}

function statusOf(path) {
  return new Promise((resolve) => {
    const request = get(`http://${process.env.DASH_NAMES}${path}`, { headers: { host: 'shop.localhost' } }, (reply) => resolve(reply.resume().statusCode))
    request.on('error', () => resolve(0))
  })
}

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser()
try {
  const one = await page(chrome, { width: 390, height: 844, scheme: 'dark' })
  const answers = []
  one.on('dialog', (dialog) => one.wrong.push(`a script ran: ${dialog.message()}`))
  // the parser of pasted lines knows no app, and answers with the text of its own request
  const isOfCluster = (address) => address.includes('/v1/') && !address.endsWith('/v1/variables/parse')
  one.on('response', (response) => isOfCluster(response.url()) && answers.push(response.text().then((text) => `${response.url()} ${text}`, () => '')))
  const shows = (selector, hasText) => one.locator(selector, { hasText }).first().waitFor({ timeout: 2 * WAIT_MS })
  const press = (selector) => pressAt(one, selector)
  async function look(name) {
    await lookAt(one, name)
    check((await one.locator('main img, main b:text-is("hi")').count()) === 0, `${name} shows a user's text as markup`)
    if (process.env.SHOTS !== undefined) {
      await one.setViewportSize({ width: 1280, height: 900 })
      await lookAt(one, `${name}-wide`)
      await one.setViewportSize({ width: 390, height: 844 })
    }
  }
  async function fill(selector, text) {
    await tabTo(one, selector)
    await one.keyboard.press('Control+a')
    await one.keyboard.insertText(text)
  }
  async function settled(release) {
    await shows('.is', `release ${release},`)
    await one.locator('[data-doing]').waitFor({ state: 'detached', timeout: 2 * WAIT_MS })
    check((await one.locator('[data-failed]').count()) === 0, 'the page says that the change failed')
  }
  const submit = () => press('dialog[open] [data-submit]')

  step('the address of flyrpc dash --open signs the browser in')
  const opened = execFileSync('flyrpc', ['dash', '--open'], { encoding: 'utf8' }).split('\n').find((line) => line.includes('#code='))
  await one.goto(opened)
  await one.locator('[data-link="live"]').waitFor()
  check(!one.url().includes('code='), 'the code is still in the address')
  // the cluster has listed machines, and no app yet
  await one.waitForURL(`${url}/reservations`)
  await one.getByRole('link', { name: 'Overview' }).first().click()

  step('a pasted Compose file shows its plan, and what the cluster cannot run')
  await press('.verdict a[href="/deploy"]')
  await tabTo(one, '[value="git"]')
  await one.keyboard.press('ArrowLeft')
  await fill('#compose', compose.replace('depends_on: [api]', 'userns_mode: host'))
  for (const [i, [path, text]] of Object.entries(files).entries()) {
    await press('[data-add-file]')
    await fill(`[data-path="${i}"]`, path)
    await fill(`[data-text="${i}"]`, text)
  }
  await press('[data-check]')
  await shows('[data-plan] .bad', 'services.web.userns_mode')
  check((await one.locator('[data-name]').count()) === 0, 'an unsupported project can be deployed')
  await fill('#compose', compose)
  await press('[data-check]')
  await shows('[data-service="web"]', 'starts after api')
  check((await statusOf('/')) !== 200, 'the app runs before the user has confirmed the plan')
  await fill('[data-secrets]', `KEY=${SECRET}`)
  await look('compose-plan')
  await press('ol .button.main')
  await shows('[data-live]')
  await until('the app', async () => (await statusOf('/api')) === 200)

  step('the overview links to the app')
  await press('.tabs a[href="/"]')
  await shows('[data-app="shop"]', '2 of 2')
  const address = await one.locator('[data-app="shop"] [data-url]').getAttribute('href')
  const visitor = await chrome.newPage()
  visitor.setDefaultTimeout(WAIT_MS)
  check((await (await visitor.goto(`${address.replace(/\/$/, '')}/api`)).text()) === 'stock', `${address} is not the app`)
  await visitor.close()
  await press('[data-app="shop"] a.name')
  await shows('[role="log"]', MARKUP)

  step('a bad setting breaks a part of the app')
  await press('[data-tab="variables"]')
  await shows('[data-variable="GREETING"]', MARKUP)
  await shows('[data-list="secrets"]', 'KEY')
  await look('variables')
  await press('[data-variable="API_PORT"] [data-edit]')
  await fill('[data-value]', '3001')
  await look('variable-dialog')
  await submit()
  await settled(2)
  await until('an error', async () => (await statusOf('/api')) === 502)
  for (let i = 0; i < 20; i++) {
    await statusOf('/api')
  }

  step('the chart shows the errors, and leads to their log')
  await press('[data-tab="metrics"]')
  await shows('[data-chart="errors"] [data-reading]', /^2\d responses with 5xx/)
  check((await one.locator('[data-chart="errors"] [data-mark="deploy"]').count()) === 2, 'the deploys are not marked')
  await press('[data-chart="errors"] [role="slider"]')
  await shows('[data-lines]', 'matching line')
  await shows('[role="log"]', 'connect() failed')
  check(await one.evaluate(() => document.activeElement.matches('[role="log"]')), 'the focus is not in the log')
  check((await one.locator('[data-since]').inputValue()) !== '', 'the log has no time range')
  await look('errors')
  await press('[data-clear]')
  await one.keyboard.press('/')
  await one.keyboard.insertText('<B>hi')
  await shows('[data-lines]', '2 matching lines')
  check(/v1 .* v2 /s.test(await one.locator('[role="log"]').innerText()), 'the search does not cover both releases')
  await look('search')

  step('the releases say what changed, and a rollback undoes it')
  await press('[data-tab="releases"]')
  await press('[data-release="2"] [data-compare] summary')
  await shows('[data-release="2"]', /Variable API_PORT changed in web:\s*3000.*3001/s)
  await look('releases')
  await press('[data-release="1"] [data-rollback]')
  await tabTo(one, 'dialog[open] [type="checkbox"]')
  await one.keyboard.press('Space')
  await shows('dialog[open]', /3001.*3000/s)
  await look('rollback')
  await submit()
  await settled(3)
  await until('the repaired app', async () => (await statusOf('/api')) === 200)

  step('a refused change keeps what was typed')
  await press('[data-tab="settings"]')
  await press('[data-pane="schedules"]')
  await press('[data-list="schedules"] [data-add]')
  await fill('dialog[open] input', 'clean')
  await fill('dialog[open] input.mono', '61 3 * * *')
  await fill('dialog[open] textarea', `echo '${MARKUP}'`)
  await submit()
  await shows('dialog[open] [role="alert"]', 'crontab')
  await fill('dialog[open] input.mono', '0 3 * * *')
  await submit()
  await settled(4)
  await shows('[data-schedule="clean"]', MARKUP)
  await look('schedules')

  step('domains, ports and volumes')
  await press('[data-tab="access"]')
  await press('[data-list="domains"] [data-add]')
  await fill('[data-name]', 'shop.example.org')
  await tabTo(one, '[data-method]')
  await one.keyboard.press('End')
  await submit()
  await shows('[data-domain="shop.example.org"]', 'active')
  await press('[data-route="shop.example.org/"] [data-change]')
  await tabTo(one, '[data-access]')
  await one.keyboard.press('End')
  await fill('[data-password]', 'open sesame')
  await submit()
  await shows('[data-route="shop.example.org/"]', 'does not protect the published port')
  await until('the stable port to close', async () => {
    const { port } = JSON.parse(execFileSync('flyrpc', ['apps', 'show', 'shop', '--json'], { encoding: 'utf8' }))
    return (await one.locator('[data-list="audiences"]', { hasText: `port ${port}/tcp` }).count()) === 0
  })
  execFileSync('flyrpc', ['domains', 'add', 'shop', 'shop.example.org', '--no-password'])

  step('an admin limits the cluster to the LAN, and opens one app again')
  const stablePort = (audience) => until(`the stable port to accept ${audience}`, async () => {
    const { port, audiences } = JSON.parse(execFileSync('flyrpc', ['apps', 'show', 'shop', '--json'], { encoding: 'utf8' }))
    const shown = await one.locator(`[data-list="audiences"] [data-audience="${audience}"]`, { hasText: `port ${port}/tcp` }).count()
    return shown === 1 && audiences.find((entrance) => entrance.kind === 'stable_port').audience === audience
  })
  await stablePort('everyone')
  await press('[data-list="audiences"] [data-change]')
  await press('dialog[open] [data-limit]')
  await press('dialog[aria-label^="Limit"] [data-submit]')
  await one.locator('dialog[aria-label^="Limit"]').waitFor({ state: 'hidden' })
  await stablePort('lan')
  await tabTo(one, '[data-reach="lan"]:checked')
  await one.keyboard.press('ArrowUp')
  await look('reach')
  await submit()
  await stablePort('everyone')
  await press('[data-list="ports"] [data-add]')
  await fill('dialog[open] input', '8081')
  await one.keyboard.press('Tab')
  await one.keyboard.insertText('80')
  await submit()
  await settled(5)
  await until('the new port', () => fetch('http://127.0.0.1:8081/api').then((reply) => reply.ok, () => false))
  await look('network')
  await press('[data-tab="settings"]')
  await press('[data-pane="volumes"]')
  await shows('[data-backup]', 'backups are off')
  await shows('[data-standby]', 'none')
  await press('[data-take]')
  await shows('[data-snapshot]')
  await look('volumes')

  step('a rollout that cannot finish shows its progress until the user cancels it')
  await press('[data-tab="variables"]')
  await press('[data-variable="GREETING"] [data-edit]')
  await fill('[data-value]', 'hold')
  await submit()
  await shows('[data-doing]', /Deploying release 6.*Starting the new replicas/s)
  await press('[data-doing] button')
  await shows('[data-failed]', 'cancelled')
  await shows('[data-variable="GREETING"]', MARKUP)

  step('an admin sets the webhook, and tests it')
  const received = []
  const hook = createServer((request, response) => request.on('data', (body) => received.push(JSON.parse(body))).on('end', () => response.end())).unref()
  await new Promise((resolve) => hook.listen(0, '127.0.0.1', resolve))
  await one.keyboard.press('6')
  await press('[data-set]')
  await fill('dialog[open] input', `http://127.0.0.1:${hook.address().port}/${SECRET}`)
  await submit()
  await press('[data-test]')
  await shows('[data-delivery="Last test"]', 'delivered')
  check(received.some((event) => event.event === 'test'), 'the webhook was not called')
  await press('[data-heartbeat-set]')
  await fill('dialog[open] input', `http://127.0.0.1:${hook.address().port}/${SECRET}`)
  await submit()
  await shows('[data-delivery="Last heartbeat"]', 'delivered')
  await look('settings')

  step('the overview shows the traffic, and what flyrpc doctor finds')
  await press('.tabs a[href="/"]')
  await shows('[data-trouble]', /volume \S*stock of \S+ has no backup/)
  await shows('[data-app="shop"] [data-traffic]', /\d+ requests.*2\d errors/s)
  await look('overview')
  const leak = (await Promise.all(answers)).find((answer) => answer.includes(SECRET))
  check(leak === undefined, `the server sent the value of a secret: ${leak}`)
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
  check(one.outside.length === 0, `requests to others: ${one.outside.join(' ')}`)
  await one.context().close()

  step('a used code signs nobody in, and controls that a token may not use say why')
  const reader = await page(chrome, { width: 390, height: 844 })
  await reader.goto(opened)
  await reader.locator('[data-link-error]', { hasText: 'already used' }).waitFor()
  await signIn(reader, process.env.DASH_READER)
  await reader.goto(`${url}/app/shop?tab=variables`)
  await reader.locator('[data-rights]', { hasText: 'not a collaborator' }).waitFor()
  await reader.locator('[data-list="env"] [data-add]').press('Enter')
  await reader.locator('[data-denied]', { hasText: 'belongs to' }).waitFor()
  check((await reader.locator('dialog[open], [data-variable]').count()) === 0, 'another user sees or edits variables')
  await lookAt(reader, 'read-only')
  step('done')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
