/*
 * walk - a seeded random walk over the page of the Compose app "walk": it changes tabs, goes back, reloads, edits,
 * discards, reviews, deploys, turns the screen, and takes the steps of walk_steps.mjs. After each step, the page must agree
 * with the API and with a model of the editor. DASH_SEED is the seed, and DASH_STEPS the number of steps. With SHOTS,
 * pictures go to that directory.
 */
import { execFileSync } from 'node:child_process'
import { browser, check, failed, lookAt, page, signIn, until, url } from './lib.mjs'
import { furtherSteps, get } from './walk_steps.mjs'

const TABS = ['overview', 'logs', 'metrics', 'releases', 'source', 'variables', 'access', 'volumes', 'schedules', 'terminal', 'settings']
const PARENTS = { source: 'releases', volumes: 'settings', schedules: 'settings' }
const SCREENS = [{ width: 390, height: 844 }, { width: 1440, height: 900 }]
let state = Number(process.env.DASH_SEED) >>> 0
function below(limit) {
  state = (Math.imul(state, 1664525) + 1013904223) >>> 0
  return Math.floor((state / 2 ** 32) * limit)
}

const api = (path = '') => get(`apps/walk${path}`)
const liveText = async () => (await api('/source')).files.find((file) => file.path === 'compose.yaml').text
const wordIn = (text) => /WORD: (\w+)/.exec(text)[1]

const trail = []
const chrome = await browser()
try {
  const one = await page(chrome, { ...SCREENS[0], motion: 'reduce' })
  const editor = one.locator('[data-editor]')
  const tab = () => new URL(one.url()).searchParams.get('tab')?.replace('network', 'access') ?? 'overview'
  const onApp = (app = 'walk') => new URL(one.url()).pathname === `/app/${app}`
  /** The text that the editor must show. Null: the live file. */
  let draft = null
  let depth = 0
  let asked = 0
  one.on('dialog', (dialog) => (asked++, dialog.accept()))

  async function follow(selector) {
    await one.locator(selector).click()
    depth++
  }
  async function list() {
    if (onApp() || onApp('walk-redis')) {
      await follow('.crumb a[href="/apps"]')
    }
  }
  async function open(name, app = 'walk') {
    if (!onApp(app)) {
      await list()
      await follow(`[data-app="${app}"] a.name`)
    }
    if (tab() !== name) {
      await follow(`[data-tab="${PARENTS[name] ?? name}"]`)
    }
    if (tab() !== name) {
      await follow(`[data-pane="${name}"]`)
    }
  }
  const seen = new Set()
  /** Once for each name, on both screens. */
  async function look(name) {
    const before = one.viewportSize()
    for (const screen of seen.has(name) ? [] : SCREENS) {
      await one.setViewportSize(screen)
      await lookAt(one, `${name}-${screen.width}`)
    }
    seen.add(name)
    await one.setViewportSize(before)
  }
  const further = furtherSteps(one, open, look)

  async function agrees() {
    const [app, live] = [await api(), await liveText()]
    if (onApp('walk-redis')) {
      await one.locator('.crumb a[href="/app/walk"]').waitFor()
      return
    }
    if (!onApp()) {
      await one.locator('[data-app="walk"] td.release', { hasText: new RegExp(`^${app.release}$`) }).waitFor({ state: 'attached' })
      return
    }
    await one.locator('.is', { hasText: `release ${app.release},` }).waitFor()
    const current = one.locator(`[data-tab="${PARENTS[tab()] ?? tab()}"][aria-current]`)
    await until('the current tab to be on the screen', () => current.boundingBox().then(({ x, width }) => x >= 0 && x + width <= one.viewportSize().width))
    check(await one.locator('[data-tab]').evaluateAll((all) => all.every((link) => link.offsetTop === all[0].offsetTop)), 'the tabs take several rows')
    await further.panes[tab()]?.()
    if (tab() === 'source') {
      await until('the editor to show its text', async () => (await editor.evaluate((element) => element.value)) === (draft ?? live))
      await one.locator('[data-discard]').waitFor({ state: draft === null ? 'detached' : 'visible' })
    } else if (tab() === 'variables') {
      await one.locator('[data-variable="WORD"] .value', { hasText: new RegExp(`^${wordIn(live)}$`) }).waitFor()
    } else if (tab() === 'overview') {
      await one.locator('[data-last-deploy] strong', { hasText: new RegExp(`^Release ${app.release}$`) }).waitFor()
    }
  }
  async function edit() {
    await open('source')
    await agrees()
    draft = (draft ?? (await liveText())).replace(/WORD: \w+/, `WORD: w${trail.length}`)
    await editor.click()
    await one.keyboard.press('Control+a')
    await one.keyboard.insertText(draft)
  }
  /** Returns the word that the review shows as added. */
  async function review() {
    if (draft === null) {
      await edit()
    }
    await open('source')
    await agrees()
    await one.locator('[data-review]:not([aria-disabled="true"])').click()
    await one.locator('[data-confirm]').waitFor()
    const shown = wordIn(await one.locator('[data-line="added"]').innerText())
    check(shown === wordIn(draft), `the review adds ${shown}`)
    check(wordIn(await one.locator('[data-line="removed"]').innerText()) === wordIn(await liveText()), 'the review is not against the live file')
    return shown
  }

  const steps = {
    ...further.steps,
    tab: () => open(TABS[below(TABS.length)]),
    turn: () => one.setViewportSize(SCREENS.find(({ width }) => width !== one.viewportSize().width)),
    edit,
    review,
    list,
    async back() {
      if (depth > 0) {
        depth--
        await one.goBack()
      }
    },
    async reload() {
      const before = asked
      await one.reload()
      check(asked - before === (draft === null ? 0 : 1), draft === null ? 'the page asks although nothing is edited' : 'an edit is lost without a question')
      draft = null
      depth = 0 // the earlier entries belong to the document that has ended
    },
    async discard() {
      if (draft !== null) {
        await open('source')
        await one.locator('[data-discard]').click()
        await one.locator('dialog[open] [data-submit]').click()
        draft = null
      }
    },
    async deploy() {
      const shown = await review()
      const { release } = await api()
      await one.locator('[data-confirm]').click()
      await open(TABS[below(TABS.length)]) // the deploy goes on behind another tab
      await until('the release', async () => (await api().then((app) => app.release > release && app.rollout === null && app.settled)))
      await one.locator('[data-doing]').waitFor({ state: 'detached' })
      check((await liveText()) === draft, 'the live file is not the reviewed one')
      const running = execFileSync('flyrpc', ['exec', 'walk', '--', '/bin/sh', '-c', 'echo $WORD'], { encoding: 'utf8' }).trim()
      check(running === shown, `the review showed ${shown}, but the app runs with ${running}`)
      draft = null
    },
  }
  const deck = ['tab', 'tab', 'tab', 'edit', 'edit', 'review', 'list', 'back', 'back', 'reload', 'discard', 'deploy', 'turn', ...Object.keys(further.steps)]

  await signIn(one)
  for (const released of ['network', 'schedules', 'source', 'settings', 'logs']) {
    await one.goto(`${url}/app/walk?tab=${released}`)
    await agrees()
    await look(released)
  }
  // every step occurs in each round, in a random order
  for (let left = []; trail.length < Number(process.env.DASH_STEPS); ) {
    left = left.length === 0 ? [...deck] : left
    const [name] = left.splice(below(left.length), 1)
    trail.push(name)
    await steps[name]()
    await agrees()
    check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
  }
  console.log(trail.join(' '))
} catch (error) {
  await failed(chrome, `seed ${process.env.DASH_SEED}: ${trail.join(' ')}`, error)
} finally {
  await chrome.close()
}
