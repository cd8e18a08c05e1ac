// Identifies the build of the core by a digest of its files. A core that was built from other sources may react
// differently to the same events, even with the same version.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

let digest: string | undefined

/** Returns the build id: 16 hexadecimal digits that depend only on the core's files. */
export function coreBuild(): string {
  const core = fileURLToPath(new URL('../../core/', import.meta.url))
  // The published package bundles the core. It stores the id, so that a clone of its commit replays its recordings.
  const stored = join(core, 'build-id')
  digest ??= existsSync(stored) ? readFileSync(stored, 'utf8') : digestOf(core)
  return digest
}

/** Returns a digest of the modules in a directory. Other files are ignored. */
function digestOf(directory: string): string {
  const hash = createHash('sha256')
  const names = readdirSync(directory).filter((name) => /(?<!\.d)\.[jt]s$/.test(name))
  for (const name of names.sort()) {
    hash
      .update(`${name}\0`)
      .update(readFileSync(join(directory, name)))
      .update('\0')
  }
  return hash.digest('hex').slice(0, 16)
}
