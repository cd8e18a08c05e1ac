// The docs that ship with a packed program. Links to pages and files in the package keep working; all other links become plain text,
// because their targets are missing.
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { LINK } from '../../../scripts/release/packed-library.mjs'

/**
 * Copies the `docs` of the package and of the library into one folder next to its README, and fixes all their links.
 * @param places - `root`: of the clone; `source`: of the package in it; `stage`: where it is put together, its own files already
 */
export function packDocs({ root, source, stage }) {
  for (const from of [root, source]) cpSync(join(from, 'docs'), join(stage, 'docs'), { recursive: true })
  /** Where a file from the clone is in the package; null if it isn't included. */
  const placeOf = (path) => {
    const from = [source, root].find((directory) => isWithin(directory, path))
    if (from === undefined || (from === root && !isWithin(join(root, 'docs'), path))) return null
    const place = join(stage, relative(from, path))
    return existsSync(place) ? place : null
  }
  const fixLinks = (page, original) => {
    const text = readFileSync(page, 'utf8').replace(LINK, (_, image, label, target, place = '') => {
      const found = placeOf(join(dirname(original), target))
      if (found === null) return label
      return `${image}[${label}](${relative(dirname(page), found).replaceAll(sep, '/') || '.'}${place})`
    })
    writeFileSync(page, text)
  }
  fixLinks(join(stage, 'README.md'), join(source, 'README.md'))
  for (const from of [root, source]) {
    const pages = readdirSync(join(from, 'docs'), { recursive: true }).filter((name) => name.endsWith('.md'))
    for (const name of pages) fixLinks(join(stage, 'docs', name), join(from, 'docs', name))
  }
}

function isWithin(directory, path) {
  const way = relative(directory, path)
  return way !== '..' && !way.startsWith(`..${sep}`)
}
