// Reads package versions from package.json.
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { dirname, join } from 'node:path'

/** Returns the installed version of a dependency of this workspace. */
export function packageVersion(name: string): string {
  // Not every package exports its package.json, so search upward from the entry point.
  for (let at = dirname(fileURLToPath(import.meta.resolve(name))); ; at = dirname(at)) {
    const found = manifestIn(at)
    if (found?.name === name) return found.version
    if (at === dirname(at)) throw new Error(`no package.json of ${name}`)
  }
}

function manifestIn(directory: string): { readonly name?: string; readonly version: string } | null {
  try {
    return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { version: string }
  } catch {
    return null
  }
}
