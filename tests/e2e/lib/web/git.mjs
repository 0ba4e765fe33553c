/*
 * git - stores credentials, deploys with git push as the page says, and uses a webhook, all with the keyboard.
 * DASH_URL has HTTPS. DASH_GIT is a repository that needs the password DASH_GIT_TOKEN, and DASH_DIRECTORY is its clone.
 * DASH_HOST_KEY is a public SSH key.
 */
import { spawnSync } from 'node:child_process'
import { browser, check, failed, lookAt, page, pressAt, signIn, tabTo, until, url } from './lib.mjs'

const { DASH_GIT: repository, DASH_GIT_TOKEN: password, DASH_DIRECTORY: directory, DASH_HOST_KEY: hostKey } = process.env
const ca = `${directory}/../home/Downloads/flylight-ca.pem`
const sshAddress = `ssh://git@${new URL(repository).hostname}:2222/acme/blog.git`

function shell(line, env = {}) {
  const ended = spawnSync('sh', ['-c', line], { cwd: directory, encoding: 'utf8', env: { ...process.env, HOME: `${directory}/../home`, ...env } })
  check(ended.status === 0, `${line}: ${ended.stderr}`)
  return ended.stdout + ended.stderr
}
const deliver = (address, secret) => shell(`curl -sS --cacert ${ca} -d {} -H 'X-Gitlab-Token: ${secret}' ${address}`)

let now = ''
function step(words) {
  now = words
  console.log(words)
}

const chrome = await browser(['--ignore-certificate-errors'])
try {
  const one = await page(chrome, { width: Number(process.env.DASH_WIDTH ?? 390), height: 844 })
  const shows = (selector, hasText) => one.locator(selector, { hasText }).first().waitFor()
  const press = (selector) => pressAt(one, selector)
  const commands = () => one.locator('[data-git] code').allInnerTexts()
  const hasFocus = (selector) => until(`the focus on ${selector}`, () => one.evaluate((what) => document.activeElement.matches(what), selector))
  async function fill(selector, text) {
    await tabTo(one, selector)
    await one.keyboard.press('Control+A')
    await one.keyboard.insertText(text)
  }
  async function addCredential(kind, target) {
    await press('[data-credential-add]')
    await tabTo(one, 'dialog[open] select')
    await one.keyboard.type(kind)
    await fill('[data-credential-target]', target)
  }
  async function submit(name) {
    await lookAt(one, name)
    await press('dialog[open] [data-submit]')
    await one.locator('dialog[open]').waitFor({ state: 'detached' })
  }
  await signIn(one)

  step('a git token is stored only if its server accepts it')
  await one.goto(`${url}/settings`)
  await shows('[data-credentials]', 'You have stored no credentials')
  await addCredential('Git', repository)
  await fill('dialog[open] [type="password"]', 'wrong')
  await press('dialog[open] [data-submit]')
  await shows('dialog[open] [role="alert"]', 'refused the credential. Nothing was stored.')
  await fill('dialog[open] [type="password"]', password)
  await submit('credential-token')
  await shows(`[data-credential="${repository}"]`, /, verified/)

  step('a registry login and a deploy key, which are not verified')
  await addCredential('Registry', 'registry.example.org/acme')
  await fill('[data-credential-user]', 'ada')
  await fill('dialog[open] [type="password"]', password)
  await tabTo(one, 'dialog[open] [type="checkbox"]')
  await one.keyboard.press('Space')
  await submit('credential-registry')
  await addCredential('Deploy', sshAddress)
  await fill('[data-host-key]', hostKey)
  await tabTo(one, 'dialog[open] [type="checkbox"]')
  await one.keyboard.press('Space')
  await submit('credential-key')
  await shows(`[data-credential="${sshAddress}"]`, /not verified.*ssh-ed25519 AAAA.*SHA256:/s)
  check(!(await one.content()).includes(password), 'the page still has the password')
  await lookAt(one, 'credentials')
  await press('[data-credential-verify]')
  await shows('[data-credentials] [role="status"]', /not verified: .*Connection refused/)
  await shows(`[data-credential="${sshAddress}"]`, 'not verified')
  await lookAt(one, 'credentials-unverified')

  step('a removal asks first')
  await press(`[data-credential="${sshAddress}"] [data-credential-remove]`)
  await submit('credential-remove')
  await one.locator(`[data-credential="${sshAddress}"]`).waitFor({ state: 'detached' })
  await hasFocus('[data-credentials] *')

  step("the page's commands, token and certificate deploy an app")
  await one.goto(`${url}/deploy`)
  await press('[data-git] summary')
  await fill('[data-git] input', 'blog')
  await press('[data-git-token]')
  await shows('[data-git] [role="status"]', 'not shown again')
  await hasFocus('[data-git] *')
  await tabTo(one, '[data-git] a[download]')
  await lookAt(one, 'git-push')
  const [download] = await Promise.all([one.waitForEvent('download'), one.keyboard.press('Enter')])
  check(ca.endsWith(`/${download.suggestedFilename()}`), `the certificate is saved as ${download.suggestedFilename()}`)
  await download.saveAs(ca)
  const [remote, push, token, trust] = await commands()
  shell(`${remote} && ${trust} && git config credential.helper '!f() { echo username=any; echo password=$PASSWORD; }; f'`)
  check(shell(push, { PASSWORD: token }).includes('release 1 of blog is live'), 'the push deployed nothing')
  await press('[data-git] summary')
  await until('the page to forget the token', async () => !(await one.content()).includes(token))

  step('the stored token lets the cluster follow the branch, and the page has its webhook')
  const follow = JSON.stringify({ name: 'blog', source: repository, branch: 'main', follow: true })
  shell(`curl -sS --fail-with-body --cacert ${ca} -H "Authorization: Bearer $DASH_TOKEN" --json '${follow}' '${url}/v1/apps?wait=3m' >&2`)
  await one.goto(`${url}/app/blog?tab=source`)
  await press('[data-git] summary')
  await press('[data-hook-show]')
  await shows('[data-git] [role="status"]', 'no delivery')
  await hasFocus('[data-git] *')
  const [address, secret] = (await commands()).slice(-2)
  check(deliver(address, secret).includes('checking'), 'the webhook refuses its secret')
  await shows('[data-git] [role="status"]', 'Last delivery')
  await lookAt(one, 'git-webhook')

  step('replacing the secret asks first, and ends the old one')
  await press('[data-hook-rotate]')
  await submit('git-rotate')
  await until('the new secret', async () => ![secret, address].includes((await commands()).at(-1)))
  check(deliver(address, secret).includes('the secret is wrong'), 'the old secret still works')
  check(deliver(address, (await commands()).at(-1)).includes('checking'), 'the webhook refuses its new secret')

  const wrong = one.wrong.filter((words) => !/status of \d+ .*\/v1\/credentials$/.test(words))
  check(wrong.length === 0, `the page complained: ${wrong.join('; ')}`)
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
