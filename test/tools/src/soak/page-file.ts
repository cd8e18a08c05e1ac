// The results page of `npm run soak` on disk. By default it is next to the saved parts, so a run changes no tracked file.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../base/command-line.js'
import { EMPTY_PAGE, withParts } from './page.js'
import { partsIn, replaceFile } from './part-file.js'

export function defaultPageIn(directory: string): string {
  return join(directory, 'results.md')
}

/**
 * Writes the parts saved in `directory` to the page, and returns whether the page changed.
 * @throws UsageError if a page other than the default is missing, because its name is probably mistyped
 */
export function updatePage(file: string, directory: string): boolean {
  const exists = existsSync(file)
  if (!exists && file !== defaultPageIn(directory)) throw new UsageError(`there is no page ${file}`)
  const page = exists ? readFileSync(file, 'utf8') : EMPTY_PAGE
  const updatedPage = withParts(page, partsIn(directory))
  if (updatedPage === page) return false
  replaceFile(file, updatedPage)
  return true
}
