/*
 * lib - Debian's Chromium on the dashboard of a real node, for the scripts beside it and for
 * tests/bench/dash. playwright-core and axe-core are those of dash/web's lock file.
 *
 * From the environment: DASH_URL, DASH_TOKEN; CHROMIUM (/usr/bin/chromium); FLY_WEB: where they are
 * installed (dash/web).
 */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'

export const web = process.env.FLY_WEB ?? new URL('../../../../dash/web', import.meta.url).pathname
const need = createRequire(`${web}/package.json`)
const { chromium } = need('playwright-core')
const axeSource = readFileSync(need.resolve('axe-core/axe.min.js'), 'utf8')

export const url = process.env.DASH_URL ?? 'http://127.0.0.1:7403'
export const token = process.env.DASH_TOKEN ?? ''
export const WAIT_MS = Number(process.env.DASH_WAIT_MS ?? 180000)

export async function browser(more = [], options = {}) {
  return chromium.launch({
    ...options,
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    args: ['--no-sandbox', '--disable-gpu', ...more],
  })
}

/** A browser that keeps its cookies in this directory. */
export async function profile(directory) {
  const context = await chromium.launchPersistentContext(directory, {
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    args: ['--no-sandbox', '--disable-gpu'],
  })
  context.setDefaultTimeout(WAIT_MS)
  return context
}

/** A page that fails the script on an error of its own: an exception, a refused style or script, or a warning. */
export async function page(from, { width = 1280, height = 900, scheme = 'dark', motion = 'no-preference', zone } = {}) {
  const context = await from.newContext({
    viewport: { width, height },
    colorScheme: scheme,
    reducedMotion: motion,
    ...(zone === undefined ? {} : { timezoneId: zone }),
  })
  context.setDefaultTimeout(WAIT_MS)
  const one = await context.newPage()
  one.motion = motion
  one.wrong = []
  one.outside = []
  one.on('pageerror', (error) => one.wrong.push(String(error)))
  one.on('console', (message) => {
    const words = `${message.text()} ${message.location().url}`
    // 401 of the first look is how the page learns that nobody is signed in; and a VM or an app may be
    // destroyed while the page asks about it
    const right = /status of 40[139]|v1.live' failed: HTTP Auth|status of 404 .*\/v1\/(vms\/\w+\/(stats|logs)|apps\/[\w-]+)\b/
    if (['error', 'warn', 'warning'].includes(message.type()) && !right.test(words)) {
      one.wrong.push(words)
    }
  })
  one.on('request', (request) => {
    if (!request.url().startsWith(url) && !request.url().startsWith(url.replace(/^http/, 'ws'))) {
      one.outside.push(request.url())
    }
  })
  return one
}

/** By the keyboard, as a person does. In words that both Playwright and Puppeteer know. */
export async function signIn(one, with_ = token, path = '/overview') {
  await one.goto(url + path)
  await one.waitForSelector('#token')
  await one.focus('#token')
  await (one.keyboard.insertText ?? one.keyboard.type).call(one.keyboard, with_) // Puppeteer cannot paste
  await one.keyboard.press('Enter')
  await one.waitForSelector('[data-link="live"]')
}

/** What axe finds that is serious or critical, in words. Call it inside whileStill. */
export async function axe(one) {
  // by the debugger's own evaluate: the page's policy allows no foreign script tag
  await one.evaluate(axeSource)
  const found = await one.evaluate(async () => {
    const result = await window.axe.run(document, {
      runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'best-practice'],
    })
    return result.violations.map((one) => ({
      id: one.id,
      impact: one.impact,
      nodes: one.nodes.slice(0, 4).map((node) => `${node.target.join(' ')}: ${node.failureSummary.replaceAll('\n', ' ')}`),
    }))
  })
  return {
    serious: found.filter((one) => one.impact === 'serious' || one.impact === 'critical'),
    minor: found.filter((one) => one.impact !== 'serious' && one.impact !== 'critical'),
  }
}

/** Fails the script, with what its pages show and have complained of. */
export async function failed(chrome, step, error) {
  console.error(`while: ${step}\n${error.stack}`)
  process.exitCode = 1
  for (const one of chrome.contexts().flatMap((context) => context.pages())) {
    const shown = await one.innerText('body', { timeout: 5000 }).catch(String)
    console.error(`${one.url()} complained of [${one.wrong ?? ''}] and shows: ${shown.replace(/\s+/g, ' ')}`)
  }
}

/** The overview's sentence about a cluster without a problem. Which warnings doctor has depends on the machine. */
export function calmVerdict() {
  const warnings = JSON.parse(spawnSync('flyrpc', ['doctor', '--json'], { encoding: 'utf8' }).stdout).filter((one) => one.level === 'warning').length
  return warnings === 0 ? 'Cluster is healthy' : `Cluster has ${warnings} warning`
}

export function check(condition, words) {
  if (!condition) {
    throw new Error(words)
  }
}

/** Tab until what has the focus matches: everything must be in the way of the Tab key. */
export async function tabTo(one, selector, most = 120) {
  // a page may show the result of a dialog before that dialog has closed
  const usable = (what) =>
    [...document.querySelectorAll(what)].some(
      (found) => found.checkVisibility() && !found.disabled && found.ariaDisabled !== 'true' && (found.closest(':modal') !== null || document.querySelector(':modal') === null),
    )
  await until(selector, () => one.evaluate(usable, selector))
  for (let i = 0; i < most; i++) {
    if (await one.evaluate((what) => document.activeElement?.matches(what) ?? false, selector)) {
      return
    }
    await one.keyboard.press('Tab')
  }
  throw new Error(`Tab does not come to ${selector}`)
}

export async function pressAt(one, selector) {
  await tabTo(one, selector)
  await one.keyboard.press('Enter')
}

/**
 * Calls `sample` once the page shows the colour scheme. The page applies its theme from a listener, at some time after
 * emulateMedia has returned. With reduced motion, neither that change nor live data starts a transition or an animation.
 */
export async function whileStill(one, colorScheme, sample) {
  const shown = (scheme) =>
    matchMedia(`(prefers-color-scheme: ${scheme}) and (prefers-reduced-motion: reduce)`).matches &&
    (document.documentElement.dataset.theme ?? scheme) === scheme && // only the dashboard has a theme
    document.getAnimations().length === 0
  await one.emulateMedia({ colorScheme, reducedMotion: 'reduce' })
  await until(`the ${colorScheme} theme without motion`, () => one.evaluate(shown, colorScheme))
  const result = await sample()
  await one.emulateMedia({ reducedMotion: one.motion })
  return result
}

const elementsBeyondScreen = () =>
  [...document.querySelectorAll('body *')]
    .filter((element) => Math.abs(element.getBoundingClientRect().right - document.documentElement.scrollWidth) < 1)
    .map((element) => element.outerHTML.slice(0, 200))
    .join('\n')

/** The page as it is fits the screen, and axe finds nothing serious in either colour; SHOTS: pictures go there. */
export async function lookAt(one, name) {
  for (const colorScheme of ['light', 'dark']) {
    await whileStill(one, colorScheme, async () => {
      const wide = await one.evaluate(() => document.documentElement.scrollWidth - window.innerWidth)
      if (wide > 0) {
        check(false, `${name} is ${wide} px wider than the screen: ${await one.evaluate(elementsBeyondScreen)}`)
      }
      const small = await one.evaluate(() =>
        [...document.querySelectorAll('input, select')].some((field) => innerWidth < 760 && parseFloat(getComputedStyle(field).fontSize) < 16),
      )
      check(!small, `${name} has a field that a phone would zoom in on`)
      const { serious } = await axe(one)
      check(serious.length === 0, `${name}, ${colorScheme}: ${JSON.stringify(serious)}`)
      if (process.env.SHOTS !== undefined) {
        await one.screenshot({ path: `${process.env.SHOTS}/${name}-${colorScheme}.png`, fullPage: true })
      }
    })
  }
}

export async function until(words, condition) {
  const limit = performance.now() + WAIT_MS
  while (!(await condition())) {
    check(performance.now() < limit, `waited in vain: ${words}`)
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
}

/** Has the script that began `direct` (tests/e2e/lib/web.sh) run its function `name`, and waits for that. */
export async function order(name, ...words) {
  const lines = createInterface({ input: process.stdin })
  const done = new Promise((resolve) => lines.once('line', resolve))
  console.log(['order', name, ...words].join(' '))
  await done
  lines.close()
}
