/* app_forms - the forms and lists of apps, queues, backups and the trash: see tests/e2e/dashboard/web_forms.sh. */
import { spawnSync } from 'node:child_process'
import { browser, check, failed, lookAt, order, page, signIn, until, url } from './lib.mjs'

const json = (...words) => JSON.parse(spawnSync('flyrpc', [...words, '--json'], { encoding: 'utf8' }).stdout)
const chrome = await browser()
let doing = 'signing in'
const step = (words) => console.log((doing = words))
try {
  const one = await page(chrome, { width: 1440, height: 900 })
  const dialog = one.locator('dialog[open]')
  const shows = (selector, hasText = '') => one.locator(selector, { hasText }).first().waitFor()
  const press = (selector) => one.locator(`${selector}:not([aria-disabled="true"])`).first().click()
  const submit = () => press('dialog[open] [data-submit]')
  const close = () => dialog.getByRole('button', { name: 'Cancel' }).click()
  async function look(name) {
    for (const width of [390, 1440]) {
      await one.setViewportSize({ width, height: 900 })
      await lookAt(one, `${name}-${width}`)
    }
  }
  async function isRefused(words) {
    await submit()
    await shows('dialog[open] [role="alert"]', words)
    const said = await one.innerText('body').then((all) => all.replace(/Command line:.*/, ''))
    check(!/flyrpc secrets|--node|--help|\{"/.test(said), `advice for the command or the API: ${said}`)
  }
  await signIn(one)

  step('a hidden variable needs a new value, a replacement is announced, and refusals have the words of the page')
  await one.goto(`${url}/app/shop?tab=variables`)
  await press('[data-variable="URL"] [data-edit]')
  await submit()
  check(await dialog.locator('[data-value]').evaluate((field) => field.validity.valueMissing), 'a hidden value can be erased')
  await look('hidden-variable')
  await close()
  await press('[data-list="env"] [data-add]')
  await dialog.locator('[data-name]').fill('MODE')
  await shows('dialog[open] [data-replaces]', 'MODE')
  await dialog.locator('[data-name]').fill('KEY')
  await isRefused('"Secrets" in')
  await close()
  await press('[data-list="env"] [data-paste]')
  await dialog.locator('textarea').fill('PORT=1')
  await isRefused(/sets no variable.*PORT/)
  await close()

  step('a rollback says beforehand what stays, and afterwards that nothing has changed')
  await press('[data-tab="releases"]')
  await press('[data-release="3"] [data-rollback]')
  await shows('[data-stays]', 'variable MODE')
  await look('rollback')
  await submit()
  await shows('[data-changed]', /changed nothing.*release 4.*variable MODE/)
  await look('rolled-back')
  await press('[data-tab="settings"]')
  await press('[data-destroy]')
  await dialog.locator('[data-purge]').check()
  check(!(await dialog.innerText()).includes('seven days'), 'a purge promises the trash')
  await look('purge')

  step("the queue of an app's schedule leads to the app, which announces a replacement")
  await one.goto(`${url}/work`)
  await press('[data-queue^="flylight.cron."] a')
  await one.getByRole('link', { name: 'Open the app' }).click()
  await press('[data-list="schedules"] [data-add]')
  await dialog.getByLabel('Name').fill('tidy')
  await shows('dialog[open] [data-replaces]', 'tidy')
  await look('schedule')

  step('a credential keeps its target when its kind changes')
  await one.goto(`${url}/settings`)
  await press('[data-credential-add]')
  await dialog.locator('[data-credential-target]').fill('git@git.example:shop.git')
  await dialog.getByLabel('Kind').selectOption('deploy_key')
  check((await dialog.locator('[data-credential-target]').inputValue()) !== '', 'the target is lost')
  await look('credential')

  step('a check of a server that hangs can be cancelled')
  const vms = json('list').length
  async function cancelCheck(name) {
    await until('the VM that clones', () => json('list').length > vms)
    await look(name)
    const cancelled = one.waitForResponse((response) => response.request().method() === 'DELETE')
    await press('[data-cancel-check]')
    check((await cancelled).ok(), 'the cluster did not cancel the check')
    await until('the end of the VM that clones', () => json('list').length === vms)
  }
  // No deploy from that server can succeed, so the page is only told of one.
  const fromGit = { kind: 'git', repository: process.env.DASH_HANGS }
  await one.route('**/source', async (route) => route.fulfill({ json: { ...(await (await route.fetch()).json()), ...fromGit } }))
  await one.route('**/plan', (route) => route.continue({ postData: { name: 'shop', source: fromGit.repository } }))
  await one.goto(`${url}/app/shop?tab=source`)
  await press('[data-review]')
  await cancelCheck('redeploy-checking')
  await shows('[data-review]', 'Review a redeploy')
  check((await one.locator('[data-plan]').count()) === 0, 'a cancelled plan has a result')
  await one.unrouteAll()
  await one.goto(`${url}/deploy`)
  await one.locator('#source').fill('http://git.example/shop.git')
  await press('[data-check]')
  await shows('.dot.fail + h2 + p', 'must be an https URL')
  await look('deploy-refused')
  await one.locator('#source').fill(` ${process.env.DASH_HANGS}`)
  await press('[data-check]')
  await cancelCheck('deploy-checking')
  await until('the form', () => one.locator('#source').isEditable())

  step('the deploy form keeps its name, variables and secrets when the source is chosen again')
  await one.getByLabel('Upload', { exact: true }).check()
  const pick = () => one.locator('input[webkitdirectory]').setInputFiles(process.env.DASH_DIRECTORY)
  const typed = { '[data-name]': 'trial', '[data-env]': 'A=1', '[data-secrets]': 'B=2' }
  await pick()
  await shows('[data-replaces]', 'shop')
  for (const [field, value] of Object.entries(typed)) {
    await one.locator(field).fill(value)
  }
  await one.locator('[data-subdirectory]').fill('.')
  await one.locator('[data-name]').waitFor({ state: 'detached' })
  await pick()
  await shows('button', 'Deploy trial')
  for (const [field, value] of Object.entries(typed)) {
    check((await one.locator(field).inputValue()) === value, `${field} has lost its text`)
  }
  await shows('.same', '--subdirectory . --name trial')
  await look('deploy-kept')

  step('a double click cancels one job, and retries one without cancelling it')
  const failures = () => json('work', 'dead', 'thumbs').length
  await one.goto(`${url}/work?q=thumbs`)
  await shows('[data-more]', '100 of 101')
  const twice = async (name) => {
    const button = one.locator('[data-job]').getByRole('button', { name }).first()
    await button.hover()
    await one.mouse.down()
    await one.mouse.up()
    await shows('[data-outcome]', name === 'Retry' ? 'waits for a worker' : 'is cancelled')
    await until('the new list', async () => (await one.getByRole('button', { name: 'Retry' }).count()) === (name === 'Retry' ? 0 : 1))
    await one.locator('[data-job] button').first().hover()
    await one.mouse.down({ clickCount: 2 })
    await one.mouse.up({ clickCount: 2 })
  }
  const changes = []
  one.on('request', (request) => request.method() === 'GET' || changes.push(request.url()))
  await twice('Retry')
  await twice('Cancel')
  check(changes.length === 2 && failures() === 1, `two double clicks sent ${changes}`)

  step("a refusal outlasts the page's polls")
  await one.route('**/retry', (route) => route.fulfill({ status: 409, json: { error: { code: 'ABORTED', message: 'not now' } } }))
  await one.getByRole('button', { name: 'Retry' }).click()
  for (let polls = 0; polls < 2; polls++) {
    await one.waitForResponse('**/v1/workers')
  }
  check((await one.locator('[data-outcome]').innerText()).includes('not now'), 'the refusal has vanished')
  await one.locator('[data-job]').evaluateAll((rows) => rows.slice(5).forEach((row) => (row.hidden = true))) // axe is slow
  await look('queue')

  step('two quick presses make one backup, and no copy is planned under the name of another user')
  await one.goto(`${url}/backups`)
  changes.length = 0
  await shows('[data-back-up]:not([aria-disabled="true"])')
  await one.locator('[data-back-up]').evaluate((button) => [button.click(), button.click()])
  await shows('[data-job="done"]', 'complete and verified')
  check(changes.filter((path) => path.endsWith('/v1/backups')).length === 1, `two presses sent ${changes}`)
  await press('[data-restore]')
  await shows('[data-copy-name]')
  await dialog.locator('[data-what]').selectOption(await dialog.locator('option', { hasText: 'App shop' }).getAttribute('value'))
  await dialog.locator('[data-copy-name]').fill('bobs')
  await isRefused(/the name bobs belongs to .*bob.*another name/)
  await close()
  await press('[data-set-up]')
  await dialog.locator('[data-repository]').fill(`${process.env.DASH_DIRECTORY}/missing/backups`)
  await dialog.locator('[required][type="checkbox"]').check()
  await isRefused('"Node with the directory"')
  await dialog.locator('[data-repository]').fill(`${process.env.DASH_DIRECTORY}/Procfile`)
  await isRefused('is a file')
  await close()

  step('no list is called empty while its host is shut down')
  await order('stop_host')
  for (const path of ['trash', 'backups', 'work', 'vms']) {
    await one.goto(`${url}/${path}`)
    await shows('[data-absent]', 'storeroom')
    check(!/trash is empty|No volumes|No queues|No VMs/.test(await one.innerText('main')), `${path} is called empty`)
    await one.locator('[data-job]').evaluateAll((rows) => rows.slice(5).forEach((row) => (row.hidden = true)))
    await look(`absent-${path}`)
  }
  await one.goto(`${url}/app/shop?tab=logs`)
  await shows('main', /storeroom[^]*The logs that could be read have no output/)
  await look('absent-logs')
  const wrong = one.wrong.filter((words) => !/status of (400|422|503)/.test(words))
  check(wrong.length === 0, `the page complained: ${wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, doing, error)
} finally {
  await chrome.close()
}
