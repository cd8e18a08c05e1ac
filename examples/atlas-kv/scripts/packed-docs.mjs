// The docs that ship with a packed program. Links to pages and files in the package keep working; all other links become plain text,
// because their targets are missing.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { LINK } from '../../../scripts/release/packed-library.mjs'

/**
 * Copies the `docs` of the package and of the library into one folder next to the package's README, and rewrites their
 * links.
 * @param places - `root`: the repository root; `source`: the package's directory; `stage`: the staging directory, which
 * already contains the package's own files
 */
export async function packDocs({ root, source, stage }) {
  for (const from of [root, source]) await cp(join(from, 'docs'), join(stage, 'docs'), { recursive: true })
  /** Maps a repository path to its path in the package, or to null if the file isn't included. */
  const packedPathOf = (path) => {
    const from = [source, root].find((directory) => isWithin(directory, path))
    if (from === undefined || (from === root && !isWithin(join(root, 'docs'), path))) return null
    const place = join(stage, relative(from, path))
    return existsSync(place) ? place : null
  }
  const fixLinks = (page, original) => {
    const text = readFileSync(page, 'utf8').replace(LINK, (_, image, label, target, place = '') => {
      const found = packedPathOf(join(dirname(original), target))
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
  const relativePath = relative(directory, path)
  return relativePath !== '..' && !relativePath.startsWith(`..${sep}`)
}
