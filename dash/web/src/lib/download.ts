import { fetchText } from './api'

/** Saves a route's CSV as a file. A plain link would save a refusal too. */
export async function downloadCsv(path: string, name: string): Promise<void> {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([await fetchText(path)], { type: 'text/csv' }))
  link.download = name
  link.click()
  URL.revokeObjectURL(link.href)
}
