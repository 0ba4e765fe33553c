/*
 * overview - the browser's part of ./overview. DASH_CLUSTERS is "APPS URL TOKEN APPS URL TOKEN", with the control first.
 */
import { loadavg } from 'node:os'
import { browser } from '../../e2e/lib/web/lib.mjs'

const RATIO_MAX = 1.5
const words = process.env.DASH_CLUSTERS.split(' ')
const clusters = [0, 3].map((i) => ({ apps: Number(words[i]), url: words[i + 1], token: words[i + 2], times: [] }))

/** Runs in the page. Notes the time of the first frame after the overview is complete. */
function probe(apps) {
  function frame() {
    const says = document.querySelector('[data-verdict]')?.textContent ?? ''
    const cells = [...document.querySelectorAll('[data-traffic]')]
    if (says.includes(`${apps} apps`) && !says.includes('Checking') && cells.length > 0 && cells.every((cell) => cell.textContent.trim() !== '')) {
      window.setTimeout(() => (window.loadedMs = performance.now()))
    } else {
      window.requestAnimationFrame(frame)
    }
  }
  window.requestAnimationFrame(frame)
}

const chrome = await browser()
try {
  for (let i = -1; i < Number(process.env.DASH_TRIES); i++) {
    for (const { apps, url, token, times } of clusters) {
      const context = await chrome.newContext({ viewport: { width: 1280, height: 900 } })
      await context.request.post(`${url}/v1/session`, { data: { token } })
      const page = await context.newPage()
      await page.addInitScript(probe, apps)
      await page.goto(`${url}/overview`)
      const ms = await (await page.waitForFunction(() => window.loadedMs, null, { polling: 200, timeout: 60_000 })).jsonValue()
      if (i >= 0) {
        times.push(ms) // the first turn warms the browser up
      }
      await context.close()
    }
  }
} finally {
  await chrome.close()
}
const [control, many] = clusters.map(({ times }) => Math.round(times.sort((a, b) => a - b)[times.length >> 1]))
const ratio = Number((many / control).toFixed(2))
console.log(JSON.stringify({ apps: clusters[1].apps, overview_ms: many, control_apps: clusters[0].apps, control_ms: control, ratio, met: ratio <= RATIO_MAX, load: loadavg()[0] }))
process.exitCode = ratio <= RATIO_MAX ? 0 : 1
