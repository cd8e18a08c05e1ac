// In a thread of their own: Node asks them for each module.
import { appendFileSync } from 'node:fs'

export async function load(url, context, nextLoad) {
  if (url.includes('/data/docs-')) appendFileSync(process.env.DOCS_CHECK_NOTES, `${JSON.stringify({ loaded: url })}\n`)
  return await nextLoad(url, context)
}
