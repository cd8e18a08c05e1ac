// Records which of the documentation's samples are loaded, in the file that DOCS_CHECK_NOTES names.
import { appendFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'

/** Records the module at `url` if it is a sample that a test has extracted from a page. */
export function recordLoad(url) {
  const notes = process.env.DOCS_CHECK_NOTES
  if (notes !== undefined && url.includes('/data/docs-')) appendFileSync(notes, `${JSON.stringify({ loaded: url })}\n`)
}

/** A Vite plugin for the samples that a test imports itself. Vitest loads those, so Node's hooks never see them. */
export const recordImportedSamples = {
  name: 'record-imported-samples',
  enforce: 'pre',
  load(id) {
    recordLoad(pathToFileURL(id).href)
    return null
  },
}
