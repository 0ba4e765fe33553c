/*
 * day - from an upload to a restored database, with only the keyboard and no command line. DASH_DIRECTORY has the project,
 * DASH_NAMES serves apps by name, and DASH_REPOSITORY is a path for backups. With SHOTS, pictures go to that directory.
 */
import { get } from 'node:http'
import { browser, check, failed, lookAt, page, pressAt, signIn, tabTo, until, url } from './lib.mjs'

function pageOf(host) {
  return new Promise((resolve) => {
    const request = get(`http://${process.env.DASH_NAMES}/`, { headers: { host } }, (reply) => reply.toArray().then((parts) => resolve(parts.join('')), () => resolve('')))
    request.on('error', () => resolve(''))
  })
}

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser()
try {
  const one = await page(chrome, { width: 390, height: 844 })
  const shows = (selector, hasText) => one.locator(selector, { hasText }).first().waitFor()
  const press = (selector) => pressAt(one, selector)
  const serves = (host, text) => until(`${host} to say ${text}`, async () => (await pageOf(host)).includes(text))
  async function look(name) {
    await lookAt(one, name)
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
  /** Until the dialog has closed. Another one may follow it. */
  async function submit() {
    const dialog = await one.locator('dialog[open]').elementHandle()
    await press('dialog[open] [data-submit]')
    await until('the dialog to close', () => dialog.evaluate((element) => !element.open))
  }
  async function settled(release) {
    await shows('.is', `release ${release},`)
    await one.locator('[data-doing]').waitFor({ state: 'detached' })
    check((await one.locator('[data-failed]').count()) === 0, 'the page says that the change failed')
  }
  /** Opens psql on the app's page, and enters the statements. */
  async function psql(command, statements, answer) {
    await press('[data-tab="terminal"]')
    await press('[data-toggle]')
    await shows('[data-terminal="open"]')
    for (const [line, output] of [[command, 'app=#'], [statements, answer]]) {
      await one.keyboard.insertText(line)
      await one.keyboard.press('Enter')
      await shows('.xterm-rows', output)
    }
    await look('psql')
    await one.keyboard.press('Shift+Tab')
    await one.keyboard.press('Enter')
    await shows('[data-terminal="none"]')
  }
  const edited = () => one.locator('[data-editor]').evaluate((editor) => editor.value)
  const edit = async (from, to) => fill('[data-editor]', (await edited()).replace(from, to))
  await signIn(one)

  step('a dropped directory and a chosen one give the same upload')
  await press('.verdict a[href="/deploy"]')
  await tabTo(one, '[value="git"]')
  await one.keyboard.press('ArrowRight')
  await one.keyboard.press('ArrowRight')
  await look('upload-empty')
  const { x, y } = await one.locator('[data-drop]').boundingBox()
  const session = await one.context().newCDPSession(one)
  for (const type of ['dragEnter', 'dragOver', 'drop']) {
    await session.send('Input.dispatchDragEvent', { type, x: x + 20, y: y + 20, data: { items: [], files: [process.env.DASH_DIRECTORY], dragOperationsMask: 1 } })
  }
  await shows('[data-name]')
  const dropped = await one.innerText('[data-upload]')
  check(/3 files.*Left out: \.git, node_modules.*Executable: bin\/start/s.test(dropped), `the upload is described as: ${dropped}`)
  const form = await one.locator('[data-name]').elementHandle()
  const picker = one.waitForEvent('filechooser')
  await press('[data-pick-directory]')
  await (await picker).setFiles(process.env.DASH_DIRECTORY)
  await form.waitForElementState('hidden')
  await shows('[data-name]')
  check((await one.innerText('[data-upload]')) === dropped, 'the picker gives other files')
  await look('upload-plan')
  await press('ol .button.main')
  await shows('[data-live] a[target]', 'Open shop')
  await look('upload-live')
  const visitor = await chrome.newPage()
  await visitor.goto(await one.locator('[data-live] a[target]').getAttribute('href'))
  check((await visitor.innerText('body')).includes('Hello from Corner shop'), 'the link does not lead to the app')
  await visitor.close()
  await press('[data-live] a[href="/app/shop"]')

  step('the app gets PostgreSQL, and reaches it with psql')
  await press('[data-list="databases"] [data-add]')
  await look('database-dialog')
  await submit()
  await settled(2)
  await shows('[data-linked="shop-postgres"]', 'running')
  await look('database')
  await psql('psql "$DATABASE_URL"', "create table orders as select 'tea' || 'pot' as item; table orders;", 'teapot')

  step('an edit shows its summary first, and keeps the database and .env')
  await press('[data-tab="releases"]')
  await press('[data-pane="source"]')
  await shows('[data-origin]', 'an upload')
  await edit('image:', 'imgae: [')
  await press('[data-review]')
  await shows('[data-plan] [role="alert"]', 'compose.yaml:')
  await shows('[data-editor] .cm-lint-marker-error')
  await look('edit-invalid')
  await press('[data-discard]')
  await submit()
  await edit('Hello', '<b>Welcome</b>')
  await press('[data-tab="releases"]')
  await press('[data-redeploy]')
  await shows('[data-plan] [data-summary]', 'GREETING')
  await look('edit-plan')
  await serves('shop.localhost', 'Hello')
  await press('[data-confirm]')
  await settled(3)
  await serves('shop.localhost', '<b>Welcome</b> from Corner shop: teapot')
  await shows('[data-origin]', 'Release 3')
  await look('edit-done')

  step('an edit survives a rollback in another tab, and cannot be deployed over it')
  await edit('Welcome', 'Outdated')
  const other = await one.context().newPage()
  await other.goto(`${url}/app/shop?tab=releases`)
  await pressAt(other, '[data-release="2"] [data-rollback]')
  await pressAt(other, 'dialog[open] [data-submit]')
  await other.locator('.is', { hasText: 'release 4,' }).waitFor()
  await other.close()
  await shows('[data-outdated]')
  await shows('[data-review][aria-disabled="true"]')
  check((await edited()).includes('Outdated'), 'the edit is lost')
  await look('edit-outdated')
  await press('[data-discard]')
  await submit()
  await until("the rollback's file", async () => (await edited()).includes('Hello'))

  step('a domain leads to the app')
  await press('[data-tab="access"]')
  await press('[data-list="domains"] [data-add]')
  await fill('[data-name]', 'shop.example.org')
  await tabTo(one, '[data-method]')
  await one.keyboard.press('End')
  await submit()
  await shows('[data-domain="shop.example.org"]', 'active')
  await serves('shop.example.org', 'Hello from Corner shop: teapot')
  await look('domain')

  step('a backup, and a copy of the database with its data and its source')
  await press('[data-tab="settings"]')
  await press('[data-pane="volumes"]')
  await press('[data-open-backups]')
  await press('[data-set-up]')
  await fill('[data-repository]', process.env.DASH_REPOSITORY)
  await tabTo(one, '[data-stored]')
  await one.keyboard.press('Space')
  await submit()
  await shows('[data-job="done"]', 'Keep the password')
  await press('[data-back-up]')
  await shows('[data-job="done"]', 'complete and verified')
  await press('[data-restore]')
  await one.locator('[data-what] option', { hasText: 'shop-postgres of' }).waitFor({ state: 'attached' })
  await tabTo(one, '[data-what]')
  await one.keyboard.type('App shop-')
  await shows('[data-copy-name]')
  await look('restore')
  await submit()
  await shows('[data-notes]')
  await submit()
  await shows('[data-job="done"] [data-restored]', 'shop-postgres-copy')
  await look('restored')
  await press('[data-restored]')
  await shows('.is', '1 of 1 healthy')
  await psql('psql', 'table orders;', 'teapot')
  await press('[data-tab="releases"]')
  await press('[data-pane="source"]')
  await press('[data-review]')
  await shows('[data-confirm]')
  check((await one.locator('[data-plan] [data-action="removed"]').count()) === 0, 'a redeploy of the copy would remove something')
  await look('copy-source')

  step('the form gives a new app the database that it needs to start, and its variables outlast the next deploy')
  for (const first of [true, false]) {
    await one.goto(new URL('/deploy', one.url()).href)
    await tabTo(one, '[value="git"]')
    await one.keyboard.press('ArrowRight')
    await fill('#source', 'notes:1')
    await press('[data-check]')
    await fill('[data-env]', first ? 'SUM=40+2' : 'OTHER=1')
    if (first) {
      await tabTo(one, '[data-database]')
      await one.keyboard.press('ArrowDown')
      await look('deploy-database')
    }
    await press('ol .button.main')
    await shows('[data-live] a[target]', 'Open notes')
    await serves('notes.localhost', '42')
  }
  await one.goto(new URL('/app/notes-postgres', one.url()).href)
  await shows('[data-fact="version"]', 'PostgreSQL')
  await shows('[data-fact="backup"]', 'Back up or restore')
  await look('database-overview')
  await press('[data-action="stop"]')
  await shows('dialog[open] [data-users]', 'used by notes')

  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
  check(one.outside.length === 0, `requests to others: ${one.outside.join(' ')}`)
  step('done')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
