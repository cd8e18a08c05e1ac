// Checks that the names in documentation tables exist: files, and names used by the simulator.
// Reads sources as text.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { pathsBelow } from '../../support/paths.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
/** The simulator's entire source, in which seeded bugs, profiles and checks appear as strings or keys. */
const simulator = ['src/testing', 'test/tools/src/bugs']
  .flatMap((folder) => filesIn(folder, /\.ts$/))
  .map((file) => read(file))
  .join('\n')

/**
 * Returns the broken references in a table cell. `checkName` is called for each backticked name that is not a path.
 * A quoted test title is reported, because renaming the test would make it false.
 */
export function brokenReferencesIn(cell: string, checkName: (name: string) => string | null): readonly string[] {
  const complaints: (string | null)[] = []
  for (const [, code, title] of cell.matchAll(/`([^`]+)`|"([^"]+)"/g)) {
    if (title !== undefined) {
      complaints.push(`cite only the file of "${title}"`)
    } else if (code?.includes('/') === true) {
      if (resolvePath(code) === null) complaints.push(`there is no ${code}`)
    } else complaints.push(checkName(code ?? ''))
  }
  return complaints.filter((complaint) => complaint !== null)
}

/** Resolves a path from the docs, which omit the prefixes `src/`, `test/` and `examples/`. */
function resolvePath(path: string): string | null {
  return (
    ['src', 'test', 'examples'].map((folder) => join(folder, path)).find((place) => existsSync(join(root, place))) ??
    null
  )
}

/** Returns a file's text, or an empty string for a folder or a missing file. */
export function sourceOf(path: string): string {
  const place = resolvePath(path)
  return place === null || statSync(join(root, place)).isDirectory() ? '' : read(place)
}

/** Returns `sourceOf(path)` without comments. */
export function textOf(path: string): string {
  return sourceOf(path)
    .replace(/^\s*(\/\/|\/?\*).*$/gm, '')
    .replaceAll("\\'", "'")
}

/** Returns the members of the union of strings that follows `declaration`, such as `type Role =`. */
export function unionOf(path: string, declaration: string): readonly string[] {
  const [, union] = new RegExp(`${declaration}((?:[\\s|]*'[^']+')+)`).exec(textOf(path)) ?? []
  if (union === undefined) throw new Error(`${path} has no union of strings after '${declaration}'`)
  return Array.from(union.matchAll(/'([^']+)'/g), ([, member = '']) => member)
}

/** Returns whether `name` is a seeded bug, a profile or a check. */
export function isSimulatorName(name: string): boolean {
  return new RegExp(`'${name}'|\\b${name}: `).test(simulator)
}

export function read(path: string): string {
  return readFileSync(join(root, path), 'utf8')
}

export function filesIn(folder: string, name: RegExp): readonly string[] {
  const files = pathsBelow(join(root, folder))
  return files.filter((file) => name.test(file)).map((file) => `${folder}/${file}`)
}
