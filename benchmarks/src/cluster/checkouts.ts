// Loads the library from this checkout or from another built checkout, so that one run can measure two versions in turn
// under the same load.
import { existsSync, readFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { UsageError } from '../base/command-line.js'

export const THIS_CHECKOUT: string = resolve(fileURLToPath(new URL('../../..', import.meta.url)))

/** Maps each packed checkout to its package's folder, as JSON. It is in the environment so that children inherit it. */
const PACKAGES = 'HELIOS_BENCH_PACKAGES'

/** A benchmarked system that uses helios-raft as built in one checkout. */
export interface Build {
  /** The system's name. For a checkout other than this one, `@FOLDER` is appended. */
  readonly name: string
  readonly checkout: string
}

interface Entries {
  readonly '.': typeof import('helios-raft')
  readonly './abstract-level': typeof import('helios-raft/abstract-level')
  readonly './bullmq': typeof import('helios-raft/bullmq')
  readonly './cluster': typeof import('helios-raft/cluster')
  readonly './core': typeof import('helios-raft/core')
  readonly './level': typeof import('helios-raft/level')
  readonly './opentelemetry': typeof import('helios-raft/opentelemetry')
  readonly './prometheus': typeof import('helios-raft/prometheus')
  readonly './tcp': typeof import('helios-raft/tcp')
  readonly './testing': typeof import('helios-raft/testing')
  readonly './wal': typeof import('helios-raft/wal')
}

/**
 * Returns the system's build in this checkout, followed by its builds in the other checkouts.
 * @throws UsageError if one of the other checkouts isn't built
 */
export function buildsOf(system: string, others: readonly string[]): readonly Build[] {
  const folders = [...new Set(others.map((other) => resolve(other)))].filter((folder) => folder !== THIS_CHECKOUT)
  const areDistinct = new Set(folders.map((folder) => basename(folder))).size === folders.length
  const builds = folders.map((checkout) => {
    if (!existsSync(join(checkout, 'dist', 'index.js'))) {
      throw new UsageError(`--checkouts has '${checkout}', which has no dist/index.js: run \`npm run build\` there`)
    }
    return { name: `${system}@${areDistinct ? basename(checkout) : checkout}`, checkout }
  })
  return [{ name: system, checkout: THIS_CHECKOUT }, ...builds]
}

/** Makes this process and its future children load each of these checkouts from the given package folder. */
export function usePackages(foldersByCheckout: Readonly<Record<string, string>>): void {
  process.env[PACKAGES] = JSON.stringify(foldersByCheckout)
}

/** Returns the folder of the checkout's package if it was packed, otherwise the checkout itself. */
export function libraryFolderOf(checkout: string): string {
  return (JSON.parse(process.env[PACKAGES] ?? '{}') as Record<string, string>)[checkout] ?? checkout
}

export function importFrom<Entry extends keyof Entries>(checkout: string, entry: Entry): Promise<Entries[Entry]> {
  const folder = libraryFolderOf(checkout)
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    exports: Record<Entry, { default: string }>
  }
  // oxlint-disable-next-line helios/layers -- it is helios-raft, of this checkout or of one that --checkouts names
  return import(pathToFileURL(join(folder, exports[entry].default)).href)
}
