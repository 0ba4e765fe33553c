/*
 * timeline - the browser's part of ./timeline. DASH_CLUSTERS is "MACHINES URL TOKEN MACHINES URL TOKEN", with the control
 * first.
 */
import { loadavg } from 'node:os'
import { browser } from '../../e2e/lib/web/lib.mjs'

const RATIO_MAX = 2
const words = process.env.DASH_CLUSTERS.split(' ')
const clusters = [0, 3].map((i) => ({ machines: Number(words[i]), url: words[i + 1], token: words[i + 2], loads: [], searches: [] }))
const day = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10)

/** Runs in the page. `painted` gives the time of the first frame in which the element has these words, above lanes. */
function probe(machines) {
  window.painted = (selector, words) =>
    new Promise((resolve) => {
      function frame() {
        if (document.querySelector(selector)?.textContent.includes(words) && document.querySelector('[data-timeline] [data-booked]') !== null) {
          window.setTimeout(() => resolve(performance.now()))
        } else {
          window.requestAnimationFrame(frame)
        }
      }
      window.requestAnimationFrame(frame)
    })
  window.loaded = window.painted('[data-sums]', `of ${machines.toLocaleString('en')} machines`)
}

/** Runs in the page. */
async function search(free) {
  const beganMs = performance.now()
  document.querySelector('[data-finder]').requestSubmit()
  return (await window.painted('[data-found]', `${free.toLocaleString('en')} machines are free`)) - beganMs
}

const chrome = await browser()
try {
  for (let i = -1; i < Number(process.env.DASH_TRIES); i++) {
    for (const { machines, url, token, loads, searches } of clusters) {
      const context = await chrome.newContext({ viewport: { width: 1440, height: 900 }, timezoneId: 'UTC' })
      await context.request.post(`${url}/v1/session`, { data: { token } })
      const page = await context.newPage()
      await page.addInitScript(probe, machines)
      await page.goto(`${url}/reservations`)
      const loadMs = await page.evaluate(() => window.loaded)
      await page.getByLabel(/^From/).fill(`${day}T12:00`)
      await page.getByLabel(/^Until/).fill(`${day}T14:00`)
      await page.waitForTimeout(3000) // the page loads its other views meanwhile
      const searchMs = await page.evaluate(search, (machines * 3) / 4)
      // the first turn warms the browser up
      if (i >= 0) {
        loads.push(loadMs)
        searches.push(searchMs)
      }
      await context.close()
    }
  }
} finally {
  await chrome.close()
}
const median = (times) => Math.round(times.sort((a, b) => a - b)[times.length >> 1])
const [control, many] = clusters.map(({ machines, loads, searches }) => ({ machines, bookings: 5 * machines, timeline_ms: median(loads), search_ms: median(searches) }))
const met = many.timeline_ms <= RATIO_MAX * control.timeline_ms && many.search_ms <= RATIO_MAX * control.search_ms
console.log(JSON.stringify({ ...many, control, met, load: loadavg()[0] }))
process.exitCode = met ? 0 : 1
