/*
 * dash - what a person does with the dashboard of a real node, with nothing but the keyboard; and
 * that no page complained or asked anybody else for anything. DASH_WATCH is what a `flyrpc watch
 * --json` beside this writes.
 */
import { readFileSync } from 'node:fs'
import { axe, browser, calmVerdict, check, failed, page, signIn, tabTo, token, until, url, WAIT_MS, whileStill } from './lib.mjs'

const began = performance.now()
let now = ''
function step(words) {
  now = words
  console.log(`${((performance.now() - began) / 1000).toFixed(1)} s: ${words}`)
}

function watched() {
  return readFileSync(process.env.DASH_WATCH, 'utf8')
    .split('\n')
    .slice(0, -1) // the last line may be incomplete
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line))
}
function sawEvent(type, vm) {
  return watched().some((event) => JSON.stringify(event).toLowerCase().includes(vm) && String(event.type).toLowerCase().includes(type))
}

/** The keys share one timestamp, because the page accepts the second key of a sequence only for a short time. */
async function pressTogether(one, keys) {
  const session = await one.context().newCDPSession(one)
  const timestamp = Date.now() / 1000
  for (const key of keys) {
    for (const type of ['keyDown', 'keyUp']) {
      await session.send('Input.dispatchKeyEvent', { type, key, timestamp })
    }
  }
  await session.detach()
}

const chrome = await browser()
try {
  const one = await page(chrome, { scheme: 'dark', zone: 'Asia/Singapore' })

  // the view of the machines comes only after somebody typed on
  let letCome
  const typed = new Promise((resolve) => (letCome = resolve))
  await one.route('**/assets/Machines-*.js', (chunk) => typed.then(() => chunk.continue()))

  step('a token that is none is refused with the reason')
  await one.goto(url)
  await one.locator('#token').waitFor()
  await one.keyboard.insertText('v4.public.nonsense')
  await one.keyboard.press('Enter')
  await one.locator('#token-error').waitFor()
  check((await one.locator('#token-error').innerText()).length > 10, 'no words about the token')

  step('sign in')
  await signIn(one)
  check(!(await one.evaluate(() => location.href)).includes('v4.'), 'a token stands in the address')
  const kept = await one.evaluate(() => JSON.stringify({ ...localStorage, ...sessionStorage }) + document.cookie)
  check(!kept.includes(token.slice(10, 40)) && !/flylight[-0-9]*=/.test(kept), 'a script can read who is signed in')

  step('the first page has doctor\'s verdict, and shows what carries it')
  const verdict = calmVerdict()
  await one.locator('[data-verdict] h1', { hasText: verdict }).waitFor()
  await one.locator('[data-machine="sin-01"]').waitFor()

  step('choose a region, and a machine in it')
  await tabTo(one, '[data-region="SIN"]')
  await one.keyboard.press('Enter')
  await one.locator('h1', { hasText: 'Machines' }).waitFor()
  check(new URL(one.url()).searchParams.get('region') === 'SIN', 'the selection is not in the address')
  await one.locator('[data-machine="arn-01"]').waitFor({ state: 'detached' })
  await one.keyboard.press('/')
  letCome()
  await until('the field to listen', () => one.evaluate(() => document.activeElement?.tagName === 'INPUT'))
  await one.keyboard.insertText('n-03')
  await until('the other machines to go', async () => (await one.locator('[data-machine]').count()) === 1)
  await tabTo(one, '[data-machine="sin-03"] a.name')
  await one.keyboard.press('Enter')
  await one.locator('h1', { hasText: 'sin-03' }).waitFor()
  await one.locator('dd', { hasText: 'of 32 free' }).waitFor()

  // a second page looks on and is not touched
  const other = await one.context().newPage()
  await other.goto(`${url}/?region=SIN`) // as it was kept in somebody's bookmarks
  await other.locator('[data-machine="sin-01"]').waitFor()
  await other.evaluate(() => document.querySelector('[data-machine="sin-01"] a.name').focus())
  const free = () => other.locator('[data-cores-free]').getAttribute('data-cores-free').then(Number)
  const cards = () => other.locator('[data-machine][data-free], [data-machine] [data-free]').evaluateAll((all) => all.map((card) => Number(card.dataset.free)).reduce((a, b) => a + b, 0))
  const hash = () => other.evaluate(() => window.flylight.hash())
  const [freeBefore, cardsBefore, hashBefore] = [await free(), await cards(), await hash()]

  step('launch near me')
  await one.bringToFront()
  await one.keyboard.press('7')
  await one.locator('[data-launch]:enabled').waitFor()
  await tabTo(one, '[data-launch]')
  await one.keyboard.press('Enter')
  await tabTo(one, 'dialog input')
  await one.keyboard.press('Control+a')
  await one.keyboard.insertText('0')
  check(await one.locator('[data-go]').isDisabled(), 'a VM without cores can be launched')
  await one.keyboard.press('Control+a')
  await one.keyboard.insertText('1')
  await one.locator('[data-go]:enabled', { hasText: 'SIN' }).waitFor()
  await one.keyboard.press('Enter')
  await one.waitForURL(/\/vm\/[0-9a-z]{12}$/)
  await one.locator('[data-state="started"]').waitFor()
  const vm = one.url().slice(-12)

  step(`cell and card change with no touch: ${vm}`)
  await until('the region’s sum', async () => (await free()) === freeBefore - 1)
  await until('a card', async () => (await cards()) === cardsBefore - 1)
  await until('a cell', async () => (await hash()) !== hashBefore)
  check(
    await other.evaluate(() => document.activeElement?.closest('[data-machine="sin-01"]') !== null && location.search === '?region=SIN'),
    'an update moved the focus or the selection',
  )
  await until('flyrpc watch to tell of the launch', async () => sawEvent('vm_started', vm))

  step('the same VM in the history, by its key')
  await pressTogether(one, 'gh')
  await one.locator(`a[href="/vm/${vm}"]`).first().waitFor()

  step('the next launch need not wait; the table is live')
  await one.keyboard.press('7')
  await one.locator(`[data-vm="${vm}"]`).waitFor()
  check(await one.locator('[data-launch]').isEnabled(), 'there is a cooldown')
  const launched = await other.evaluate(async () => {
    const answer = await fetch(window.early.prefix + '/v1/vms', {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ region: 'DEN', cores: 2, memory: 2e9 }),
    })
    return (await answer.json()).vm.id
  })
  await one.locator(`[data-vm="${launched}"]`).waitFor()
  const anew = await one.context().newPage()
  await anew.goto(`${url}/launch`) // a list that is counted is a list that is whole
  await anew.locator('#vms-title .numbers').first().waitFor({ timeout: WAIT_MS })
  await anew.close()

  step('destroy from the table')
  await one.keyboard.press('/')
  await one.keyboard.insertText(launched)
  await until('the filter', async () => (await one.locator('[data-vm]').count()) === 1)
  await tabTo(one, `[data-vm="${launched}"] button`)
  await one.keyboard.press('Enter')
  await one.locator('dialog[open]').waitFor()
  await tabTo(one, 'dialog .danger')
  await one.keyboard.press('Enter')
  await one.locator(`[data-vm="${launched}"]`).waitFor({ state: 'detached' })
  await until('the heading to have the focus', () => one.evaluate(() => document.activeElement?.tagName === 'H1'))

  step('destroy from its page')
  await one.goto(`${url}/vm/${vm}`)
  await one.locator('[data-state="started"]').waitFor()
  await tabTo(one, '.facts .danger')
  await one.keyboard.press('Enter')
  await tabTo(one, 'dialog .danger')
  await one.keyboard.press('Enter')
  await one.locator('[data-state="destroyed"]').waitFor()
  await until('the region’s sum to be whole again', async () => (await free()) === freeBefore)
  await until('the cells as they were', async () => (await hash()) === hashBefore)
  await until('flyrpc watch to tell of the end', async () => sawEvent('vm_destroyed', vm))

  step('every view by its number, and axe on each, dark and light')
  const titles = [verdict, 'Apps', 'Data and backups', 'Machines', 'Users', 'Settings', 'VMs', 'Members', 'History']
  const findings = []
  for (const [i, title] of titles.entries()) {
    await one.keyboard.press(String(i + 1))
    await one.locator('main h1', { hasText: title }).waitFor()
    await until('the heading to have the focus', () => one.evaluate(() => document.activeElement?.tagName === 'H1' || document.activeElement?.closest('main') !== null))
    for (const scheme of ['dark', 'light']) {
      const { serious } = await whileStill(one, scheme, () => axe(one))
      findings.push(...serious.map((one) => `${title} ${scheme}: ${one.id} ${one.nodes.join(' ')}`))
    }
  }
  check(findings.length === 0, findings.join('\n'))

  step('help opens, and Escape closes it')
  await one.keyboard.press('?')
  await one.locator('dialog[open]').waitFor()
  await one.keyboard.press('Escape')
  await one.locator('dialog[open]').waitFor({ state: 'hidden' })

  step('kept addresses lead to the same things')
  for (const [old, now] of [['/fleet', '/machines'], ['/map', '/useless'], ['/launch?q=x', '/vms?q=x'], ['/events', '/history']]) {
    await one.goto(url + old)
    await one.locator('main h1').waitFor()
    check(one.url() === url + now, `${old} leads to ${one.url()}`)
  }

  step('what a link says does not get into a command to paste')
  await one.goto(`${url}/machines?region=SIN;x`)
  await one.locator('main', { hasText: 'There is no region' }).waitFor()
  check(!(await one.locator('.same').innerText()).includes(';'), 'the command has words of the address')

  step('sign out in one tab: the other, which knows the token, is out too')
  await other.bringToFront()
  await tabTo(other, '[data-who]')
  await other.keyboard.press('Enter')
  await tabTo(other, '[data-leave]')
  await other.keyboard.press('Enter')
  await other.locator('#token').waitFor()
  await one.bringToFront()
  await one.locator('#token').waitFor()

  step('in again with less, and so is the other')
  await signIn(one, process.env.DASH_READ_TOKEN)
  await other.locator('#token').waitFor({ state: 'detached' })
  await one.keyboard.press('7')
  await one.locator('[data-launch]').waitFor()
  check(await one.locator('[data-launch]').isDisabled(), 'one who may not launch has a button')
  check((await one.locator('[data-says]').first().innerText()).includes('scope "launch"'), 'no reason is given')
  await one.keyboard.press('9')
  await one.locator('main', { hasText: 'scope "watch"' }).waitFor()
  await one.locator('[data-seq]').first().waitFor()

  for (const each of [one, other]) {
    check((each.wrong ?? []).length === 0, `the page complained: ${(each.wrong ?? []).join('; ')}`)
    check((each.outside ?? []).length === 0, `requests to others: ${(each.outside ?? []).join(' ')}`)
  }
  step('done')
} catch (error) {
  await failed(chrome, now, error)
} finally {
  await chrome.close()
}
