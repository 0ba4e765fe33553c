/*
 * page - the figures of the page itself, in a real Chromium, on a real dash with a synthetic feed.
 *
 *   node tests/bench/dash/page.mjs [--rows 1,2,3,5,6,8] [--seconds 60] [--soak-seconds 600] [--tries 1]
 *        [--feed build/release/bin/fly_dash_feed] [--ui DIR]... [--url URL --token T]
 *
 * Rows are the browser cases of docs/reference/BENCH.md. One JSON line a row, on stdout: of several tries
 * the one in the middle. With several --ui (built pages; "": those in the program) there is a line for
 * each, and their tries alternate, so that a busy machine is as busy for all. With --url a dash that
 * runs already is measured (row 3 on a real cluster). Packages come from FLY_WEB, or dash/web.
 */
import { spawn } from 'node:child_process'
import { createRequire } from 'node:module'
import { loadavg } from 'node:os'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'

const root = join(dirname(fileURLToPath(import.meta.url)), '../../..')
const { chromium } = createRequire(join(process.env.FLY_WEB ?? join(root, 'dash/web'), 'package.json'))('playwright-core')
const { values: options } = parseArgs({
  options: {
    rows: { type: 'string', default: '1,2,3,5,6,8' },
    seconds: { type: 'string', default: '60' },
    'soak-seconds': { type: 'string', default: '600' },
    tries: { type: 'string', default: '1' },
    feed: { type: 'string', default: join(root, 'build/release/bin/fly_dash_feed') },
    ui: { type: 'string', multiple: true, default: [''] },
    url: { type: 'string' },
    token: { type: 'string', default: 'bench' },
    chromium: { type: 'string', default: '/usr/bin/chromium' },
  },
})
const SIZE = { width: 1280, height: 900 }
const WARM_MS = 3000
const SEEN = 'the first cell is seen'
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

/* --- in the page, before anything of it runs --- */

function probe(seen) {
  const b = { intervals: [], latencies: [], drawn: [], shift: 0, shifted: [], longTasks: [], firstCellMs: 0, on: false }
  window.bench = b
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      if (!entry.hadRecentInput) {
        b.shift += entry.value
        for (const { node } of entry.sources) {
          b.shifted.push(`${node?.nodeName} ${node?.className ?? ''} at ${Math.round(entry.startTime)}`)
        }
      }
    }
  }).observe({ type: 'layout-shift', buffered: true })
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      b.longTasks.push({ start: entry.startTime, ms: entry.duration })
    }
  }).observe({ type: 'longtask', buffered: true })
  let last = 0
  let frames = 0
  let waited = 0
  function frame(now) {
    const fleet = window.flylight
    if (b.on && last !== 0) {
      b.intervals.push(now - last)
      if (fleet.frames !== frames && fleet.latencyMs > 0) {
        b.latencies.push(fleet.latencyMs)
        b.drawn.push(fleet.drawnMs)
      }
    }
    if (fleet !== undefined) {
      frames = fleet.frames
    }
    if (b.firstCellMs === 0 && fleet?.state === 'live' && fleet.machines > 0) {
      const drawn = document.querySelector('canvas.base')?.width > 1 || document.querySelector('[data-machine]') !== null
      // The frame after the one that has the machines in it.
      if (drawn && waited++ > 0) {
        b.firstCellMs = performance.now()
        console.debug(seen)
      }
    }
    last = now
    requestAnimationFrame(frame)
  }
  requestAnimationFrame(frame)
}

/* --- the dash, the browser --- */

async function startDash(flags, ui) {
  const pages = ui === '' ? [] : ['--ui', ui]
  const child = spawn(options.feed, ['--port', '0', '--token', options.token, ...flags, ...pages], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const lines = createInterface({ input: child.stdout })
  const said = []
  const first = new Promise((resolve, reject) => {
    lines.on('line', (line) => {
      said.push(line)
      resolve(JSON.parse(line))
    })
    child.on('exit', () => reject(new Error(`${options.feed} ended`)))
  })
  const { port } = await first
  return {
    url: `http://127.0.0.1:${port}`,
    async stop() {
      const ended = new Promise((resolve) => child.once('exit', resolve))
      child.kill('SIGTERM')
      await ended
      return JSON.parse(said.at(-1))
    },
  }
}

async function withDash(flags, ui, run) {
  if (options.url !== undefined) {
    return { page: await run(options.url), feed: null }
  }
  const dash = await startDash(flags, ui)
  let page
  let feed
  try {
    page = await run(dash.url)
  } finally {
    feed = await dash.stop()
  }
  return { page, feed }
}

async function withPage(url, path, run) {
  const browser = await chromium.launch({
    executablePath: options.chromium,
    args: ['--headless', '--no-sandbox', '--disable-gpu'],
  })
  try {
    const context = await browser.newContext({ viewport: SIZE, colorScheme: 'dark' })
    const answer = await context.request.post(`${url}/v1/session`, {
      data: { token: options.token },
      headers: { Origin: url },
    })
    if (!answer.ok()) {
      throw new Error(`POST /v1/session: ${answer.status()} ${await answer.text()}`)
    }
    const page = await context.newPage()
    const errors = []
    page.on('pageerror', (error) => errors.push(String(error)))
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()))
    await page.addInitScript(probe, SEEN)
    // the browser's own start is no part of the page's, nor is a question that would be asked within the page
    await sleep(WARM_MS)
    const seen = page.waitForEvent('console', { predicate: (message) => message.text() === SEEN })
    await page.goto(`${url}${path === '/' ? '/overview' : path}`, { waitUntil: 'commit' })
    await seen
    const result = await run(page, context)
    return { ...result, errors: errors.slice(0, 5) }
  } finally {
    await browser.close()
  }
}

/* --- figures --- */

const at = (sorted, part) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? 0
const round = (value, digits = 1) => Math.round(value * 10 ** digits) / 10 ** digits

async function measure(page, seconds) {
  await sleep(WARM_MS)
  const before = await page.evaluate(() => {
    window.bench.on = true
    const { frames, words, gaps, resyncs, unreadable } = window.flylight
    return { frames, words, gaps, resyncs, unreadable, now: performance.now() }
  })
  await sleep(1000 * seconds)
  const after = await page.evaluate(() => {
    window.bench.on = false
    const { frames, words, gaps, resyncs, unreadable, count } = window.flylight
    return { ...window.bench, frames, words, gaps, resyncs, unreadable, count, now: performance.now() }
  })
  const intervals = after.intervals.slice().sort((a, b) => a - b)
  const latencies = after.latencies.slice().sort((a, b) => a - b)
  const drawn = after.drawn.slice().sort((a, b) => a - b)
  const longTasks = after.longTasks.filter((t) => t.start >= before.now)
  const frames = after.frames - before.frames
  return {
    machines: after.count,
    seconds: round((after.now - before.now) / 1000),
    fps: round((1000 * intervals.length) / intervals.reduce((a, b) => a + b, 0)),
    frame_p50_ms: round(at(intervals, 0.5)),
    frame_p99_ms: round(at(intervals, 0.99)),
    frame_max_ms: round(intervals.at(-1) ?? 0),
    cells_a_frame: Math.round((after.words - before.words) / Math.max(frames, 1)),
    frames_a_second: round((1000 * frames) / (after.now - before.now)),
    // To the end of drawing; painted is a frame later.
    drawn_p50_ms: round(at(drawn, 0.5)),
    drawn_p99_ms: round(at(drawn, 0.99)),
    paint_p50_ms: round(at(latencies, 0.5)),
    paint_p99_ms: round(at(latencies, 0.99)),
    long_tasks: longTasks.length,
    long_task_max_ms: round(Math.max(0, ...longTasks.map((t) => t.ms))),
    layout_shift: after.shift,
    shifted: after.shifted.slice(0, 5),
    gaps: after.gaps - before.gaps,
    resyncs: after.resyncs - before.resyncs,
    unreadable: after.unreadable - before.unreadable,
  }
}

async function heapBytes(cdp) {
  await cdp.send('HeapProfiler.collectGarbage')
  await cdp.send('HeapProfiler.collectGarbage')
  return (await cdp.send('Runtime.getHeapUsage')).usedSize
}

/* Scroll, filter, selection and focus, and the very elements of the table's rows. */
async function settleDown(page) {
  await page.click('button:has-text("Table")')
  await page.fill('[data-filter]', '1')
  await page.waitForTimeout(1000)
  await page.evaluate(() => (document.querySelector('[role=grid]').scrollTop = 4321))
  await page.waitForTimeout(500)
  await page.click('[role=grid] [data-index]:not([data-index=""]) >> nth=8')
  await page.focus('[role=grid]')
  await page.evaluate(() => {
    window.bench.rows = [...document.querySelectorAll('[role=grid] [data-index]')]
    window.bench.names = window.bench.rows.map((row) => row.dataset.index)
    window.bench.shift = 0
    window.bench.shifted = []
  })
}
function sameAsBefore(page) {
  return page.evaluate(() => {
    const now = [...document.querySelectorAll('[role=grid] [data-index]')]
    const { rows, names } = window.bench
    return (
      now.length === rows.length &&
      now.every((row, i) => row === rows[i] && row.dataset.index === names[i]) &&
      document.querySelector('[role=grid]').scrollTop === 4321 &&
      document.querySelectorAll('[aria-selected=true]').length === 1 &&
      document.activeElement?.getAttribute('role') === 'grid' &&
      document.querySelector('[data-filter]').value === '1'
    )
  })
}

async function soak(page, context, seconds) {
  const cdp = await context.newCDPSession(page)
  await sleep(WARM_MS)
  const loadShift = await page.evaluate(() => window.bench.shift)
  await settleDown(page)
  const every = Math.max(2, Math.min(10, seconds / 20))
  const heaps = [await heapBytes(cdp)]
  const end = Date.now() + 1000 * seconds
  while (Date.now() < end) {
    await sleep(1000 * every)
    heaps.push(await heapBytes(cdp))
  }
  // What is loaded late is not growth: from a tenth of the time on, medians of both ends.
  const middle = (list) => list.slice().sort((a, b) => a - b)[list.length >> 1]
  const from = Math.ceil(heaps.length / 10)
  const part = Math.max(3, Math.floor(heaps.length / 10))
  const first = middle(heaps.slice(from, from + part))
  const last = middle(heaps.slice(-part))
  const { shift, shifted } = await page.evaluate(() => window.bench)
  return {
    seconds,
    heap_first_mb: round(first / 1e6, 2),
    heap_last_mb: round(last / 1e6, 2),
    heap_growth_percent: round((100 * (last - first)) / first, 2),
    layout_shift_at_load: loadShift,
    layout_shift: shift,
    shifted: shifted.slice(0, 5),
    stayed: await sameAsBefore(page),
    hash: await page.evaluate(() => window.flylight.hash()),
  }
}

/* The control: what the browser takes now for a page that is only text, of the same server. */
async function plainPageMs(page, context) {
  const plain = await context.newPage()
  await plain.goto(new URL('/licenses.txt', page.url()).href)
  const painted = await plain.evaluate(
    () =>
      new Promise((resolve) => {
        new PerformanceObserver((list) => {
          const [first] = list.getEntriesByName('first-contentful-paint')
          if (first !== undefined) {
            resolve(first.startTime)
          }
        }).observe({ type: 'paint', buffered: true })
      }),
  )
  return Math.round(painted)
}

async function coldLoad(page, context) {
  const control = await plainPageMs(page, context)
  const figures = await page.evaluate(() => {
    const end = window.bench.firstCellMs
    const all = [
      ...performance.getEntriesByType('navigation'),
      ...performance.getEntriesByType('resource').filter((r) => r.responseEnd <= end),
    ]
    const name = (r) => new URL(r.name).pathname
    return {
      first_cell_ms: Math.round(end),
      first_paint_ms: Math.round(performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? 0),
      requests: all.length,
      transfer_bytes: all.reduce((sum, r) => sum + r.transferSize, 0),
      // The pages alone: without what the fleet is, which grows with it.
      page_bytes: all.reduce((sum, r) => sum + (name(r).startsWith('/v1/') ? 0 : r.transferSize), 0),
      parts: all.map((r) => `${name(r)} ${r.transferSize} at ${Math.round(r.responseEnd)}`),
    }
  })
  return { ...figures, control_plain_page_ms: control }
}

const flagsOf = (machines, changes) => [
  '--machines',
  String(machines),
  '--regions',
  '40',
  '--changes-per-s',
  String(changes),
]

// Changes that make 5,000 cells a frame: of a few, the level is what it was.
const FULL_RATE = 390_000
const ROWS = {
  1: {
    what: '100,000 machines, 5,000 changes a frame',
    bar: 'fps >= 58, frame p99 <= 20 ms',
    flags: flagsOf(100_000, FULL_RATE),
    run: (page) => measure(page, Number(options.seconds)),
    ok: (f) => f.fps >= 58 && f.frame_p99_ms <= 20 && f.cells_a_frame >= 5000,
    order: (f) => f.frame_p99_ms,
  },
  2: {
    what: '1,000,000 machines at one pixel',
    bar: 'fps >= 55',
    flags: flagsOf(1_000_000, FULL_RATE),
    run: (page) => measure(page, Number(options.seconds)),
    ok: (f) => f.fps >= 55,
    order: (f) => f.fps,
  },
  3: {
    what: 'commit at an owner to painted',
    bar: 'p99 <= 50 ms',
    flags: flagsOf(100_000, 20_000),
    run: (page) => measure(page, Number(options.seconds)),
    ok: (f) => f.paint_p99_ms <= 50,
    order: (f) => f.paint_p99_ms,
  },
  5: {
    what: 'cold load to first live cell at 99',
    bar: '<= 400 ms; <= 75 kB gz',
    path: '/',
    flags: flagsOf(99, 10),
    run: (page, context) => coldLoad(page, context),
    ok: (f) => f.first_cell_ms <= 400 && f.transfer_bytes <= 75_000,
    order: (f) => f.first_cell_ms,
  },
  6: {
    what: 'cold load to first live cell at 100,000',
    bar: '<= 800 ms; <= 90 kB gz',
    flags: flagsOf(100_000, 100_000),
    run: (page, context) => coldLoad(page, context),
    ok: (f) => f.first_cell_ms <= 800 && f.page_bytes <= 90_000,
    order: (f) => f.first_cell_ms,
  },
  8: {
    what: 'full rate: heap growth, layout shift',
    bar: 'growth < 5 %, shift 0',
    flags: flagsOf(100_000, FULL_RATE),
    run: (page, context) => soak(page, context, Number(options['soak-seconds'])),
    ok: (f) => f.heap_growth_percent < 5 && f.layout_shift + f.layout_shift_at_load === 0 && f.stayed,
    order: (f) => f.heap_growth_percent,
  },
}

async function once({ flags, path = '/fleet', run }, ui) {
  const { page, feed } = await withDash(flags, ui, (url) => withPage(url, path, run))
  return { ...page, ...(feed === null ? {} : { feed }) }
}

for (const number of options.rows.split(',')) {
  const row = ROWS[number]
  if (row === undefined) {
    throw new Error(`no row ${number}`)
  }
  const tries = options.ui.map(() => [])
  for (let k = 0; k < Number(options.tries); k++) {
    for (const [i, ui] of options.ui.entries()) {
      tries[i].push(await once(row, ui))
    }
  }
  for (const [i, ui] of options.ui.entries()) {
    const figures = at(tries[i].sort((f, g) => row.order(f) - row.order(g)), 0.5)
    const ok = row.ok(figures)
    if (!ok) {
      process.exitCode = 1
    }
    console.log(
      JSON.stringify({
        row: Number(number),
        what: row.what,
        bar: row.bar,
        ok,
        ...(ui === '' ? {} : { ui }),
        load: loadavg()[0],
        ...figures,
      }),
    )
  }
}
