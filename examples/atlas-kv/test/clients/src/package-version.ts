// Versions as their packages tell them.
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { dirname, join } from 'node:path'

/** Of a package that this workspace depends on. */
export function packageVersion(name: string): string {
  // Not every package lets its package.json be imported, so it is looked for above the entry.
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
