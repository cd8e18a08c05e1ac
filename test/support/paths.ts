// Paths with forward slashes on every system, for tests that compare them with text.
import { readdirSync } from 'node:fs'
import { sep } from 'node:path'

/** Returns the relative paths of all files and folders below `folder`, except installed packages. */
export function pathsBelow(folder: string | URL): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll(sep, '/'))
    .filter((path) => !path.split('/').includes('node_modules'))
}
