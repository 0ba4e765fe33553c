/* forms - what the scripts about machines and reservations do on a page. */
import { lookAt } from './lib.mjs'

export const HEADER = 'name,region,address,cores,memory_gb,labels,devices'

export const shows = (one, selector, hasText) => one.locator(selector, { hasText }).first().waitFor()
export const press = (one, name) => one.getByRole('button', { name, exact: true }).click()
export const dialogOf = (one) => one.locator('dialog[open]')
export const lane = (name) => `[data-timeline] [data-machine="${name}"]`

export async function submit(one) {
  await dialogOf(one).locator('[data-submit]').click()
  await dialogOf(one).waitFor({ state: 'detached' })
}

export async function fill(one, fields) {
  for (const [label, value] of Object.entries(fields)) {
    await dialogOf(one).getByLabel(new RegExp(`^${label}`)).fill(value)
  }
}

export async function choose(one, rows, header = HEADER) {
  await dialogOf(one).getByLabel('File to upload').setInputFiles({ name: 'machines.csv', mimeType: 'text/csv', buffer: Buffer.from([header, ...rows, ''].join('\n')) })
}

export async function lookAtBoth(one, name) {
  await one.setViewportSize({ width: 390, height: 800 })
  await lookAt(one, `${name}-narrow`)
  await one.setViewportSize({ width: 1440, height: 900 })
  await lookAt(one, name)
}
