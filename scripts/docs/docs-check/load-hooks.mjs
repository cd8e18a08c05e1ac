// A module loader hook that records which documentation samples are loaded. Node runs it in a separate thread, for
// every module.
import { appendFileSync } from 'node:fs'

export async function load(url, context, nextLoad) {
  if (url.includes('/data/docs-')) appendFileSync(process.env.DOCS_CHECK_NOTES, `${JSON.stringify({ loaded: url })}\n`)
  return await nextLoad(url, context)
}
