/*
 * launch - from the click on "Launch near me" to the page of a started VM, painted (row 9), and from
 * a commit at its owner to the frame in which the browser paints it (row 3), on a real cluster.
 *
 *   launch.mjs [--clicks N]     DASH_URL, DASH_TOKEN as tests/e2e/lib/web/lib.mjs
 *
 * The click is one of the page's own element, so that the debugger's way to the browser is not in
 * it; the end is a task after the animation frame in which the VM's page says "started". The
 * page's cooldown of 20 s is the one thing turned off. The control is the same request by fetch in
 * the same page, without any of ours drawn: what the cluster and Chromium's network take.
 * Row 3's samples are fleet.latencyMs, wall clock of the animation frame behind the painted one less
 * the event's own time, and fleet.drawnMs, when the canvas had just been written: the pixels come to
 * the screen in between. Both clocks are this machine's.
 */
import { browser, check, page, signIn, token, url } from '../../e2e/lib/web/lib.mjs'

const at = process.argv.indexOf('--clicks')
const clicks = at > 0 ? Number(process.argv[at + 1]) : 200

function figure(name, samples, bars) {
  const sorted = [...samples].sort((a, b) => a - b)
  const p = (part) => Number((sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? NaN).toFixed(2))
  const found = { p50: p(0.5), p90: p(0.9), p99: p(0.99), max: p(1) }
  const pass = Object.entries(bars).every(([which, bar]) => found[which] <= bar)
  console.log(JSON.stringify({ figure: name, unit: 'ms', samples: samples.length, ...found, ...(Object.keys(bars).length > 0 ? { bars, pass } : {}) }))
  return pass
}

const chrome = await browser()
try {
  const one = await page(chrome, { zone: 'Asia/Singapore' })
  await one.route('**/v1/limits', async (route) => {
    const answer = await route.fetch()
    await route.fulfill({ response: answer, json: { ...(await answer.json()), cooldown_success_ms: 0, cooldown_failure_ms: 0 } })
  })
  await signIn(one)
  await one.keyboard.press('7')
  await one.locator('[data-launch]:enabled').waitFor()
  await one.waitForTimeout(1500) // the VM page's chunk has come

  // the page's own samples of row 3, while launches run and after
  await one.evaluate(() => {
    window.samples = []
    window.drawn = []
    let frames = -1
    let last = NaN
    const look = () => {
      const fleet = window.flylight
      if (fleet.latencyMs !== last || fleet.frames !== frames) {
        if (fleet.latencyMs !== last) {
          window.samples.push(fleet.latencyMs)
          window.drawn.push(fleet.drawnMs)
        }
        last = fleet.latencyMs
        frames = fleet.frames
      }
      requestAnimationFrame(look)
    }
    look()
  })

  const control = await one.evaluate(async (n) => {
    const taken = []
    for (let i = 0; i < n; i++) {
      const began = performance.now()
      const answer = await fetch('/v1/vms', {
        method: 'POST',
        headers: { 'Content-Type': 'application/json', 'Idempotency-Key': `control-${Math.random()}-${i}` },
        body: JSON.stringify({ region: 'SIN', cores: 1, memory: 1e9 }),
      })
      const { vm } = await answer.json()
      if (vm?.state !== 'started') {
        throw new Error(`a launch by fetch: ${answer.status}`)
      }
      taken.push(performance.now() - began)
      await fetch(`/v1/vms/${vm.id}`, { method: 'DELETE' })
    }
    return taken
  }, Math.min(clicks, 100))
  figure('launch_control_fetch', control, {})

  const taken = []
  for (let i = 0; i < clicks; i++) {
    const { ms, id } = await one.evaluate(async () => {
      const until = async (condition) => {
        const limit = performance.now() + 15000
        for (;;) {
          const found = condition()
          if (found) {
            return found
          }
          if (performance.now() > limit) {
            throw new Error(`waited in vain: ${document.querySelector('dialog[open] [aria-live]')?.textContent}`)
          }
          await new Promise((resolve) => requestAnimationFrame(resolve))
        }
      }
      const opener = await until(() => document.querySelector('[data-launch]:not(:disabled)'))
      opener.click()
      const button = await until(() => document.querySelector('[data-go]:not(:disabled)'))
      const began = performance.now()
      const painted = new Promise((resolve, reject) => {
        const timer = setTimeout(() => reject(new Error(`no page: ${document.querySelector('dialog[open] [aria-live]')?.textContent}`)), 15000)
        const look = () => {
          if (location.pathname.startsWith('/vm/') && document.querySelector('[data-state="started"]') !== null) {
            observer.disconnect()
            clearTimeout(timer)
            requestAnimationFrame(() => setTimeout(() => resolve(performance.now()), 0))
          }
        }
        const observer = new MutationObserver(look)
        observer.observe(document.body, { childList: true, subtree: true, attributes: true })
      })
      button.click()
      const ended = await painted
      return { ms: ended - began, id: location.pathname.slice(4) }
    })
    taken.push(ms)
    await one.evaluate((vm) => fetch(`/v1/vms/${vm}`, { method: 'DELETE' }), id)
    await one.evaluate(() => document.querySelector('nav a[href="/vms"]').click())
  }
  const taking = async () => {
    await one.waitForTimeout(300)
    return one.evaluate(() => ({
      painted: window.samples.splice(0).filter((ms) => ms > 0),
      drawn: window.drawn.splice(0).filter((ms) => ms > 0),
    }))
  }
  const whileClicking = await taking()

  // row 3 by itself: the fleet is looked at, launches and ends come from elsewhere, ten a second
  await one.keyboard.press('4')
  await one.waitForTimeout(1500)
  await taking()
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' }
  for (let i = 0; i < clicks; i++) {
    const began = performance.now()
    const answer = await fetch(`${url}/v1/vms`, { method: 'POST', headers, body: JSON.stringify({ region: 'SIN', cores: 1, memory: 1e9 }) })
    const { vm } = await answer.json()
    await new Promise((resolve) => setTimeout(resolve, Math.max(0, 100 - (performance.now() - began))))
    await fetch(`${url}/v1/vms/${vm.id}`, { method: 'DELETE', headers })
    await new Promise((resolve) => setTimeout(resolve, Math.max(0, 200 - (performance.now() - began))))
  }
  const { painted, drawn } = await taking()
  const { gaps, resyncs } = await one.evaluate(() => ({ gaps: window.flylight.gaps, resyncs: window.flylight.resyncs }))
  check(one.wrong.length === 0, `the page complained: ${one.wrong.join('; ')}`)
  let pass = figure('click_to_started_page', taken, { p50: 150, p99: 500 })
  figure('commit_to_painted_while_clicking', whileClicking.painted, {})
  figure('commit_to_drawn', drawn, {})
  pass = figure('commit_to_painted', painted, { p99: 50 }) && pass
  console.log(JSON.stringify({ figure: 'link', gaps, resyncs, load: Number((await import('node:os')).loadavg()[0].toFixed(2)), url }))
  process.exitCode = pass ? 0 : 1
} finally {
  await chrome.close()
}
