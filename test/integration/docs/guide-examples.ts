// Gives tests the programs in examples/guides, which hold the longer listings of the guides.
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { tempDirectory } from '../../support/temp-directory.js'
import { root } from './samples.js'

const GUIDES = join(root, 'examples/guides')

/**
 * Copies a folder of examples to a directory where a test may add and change files. The directory is inside the
 * package, so `helios-raft` resolves to the built package.
 */
export function copyOfExamples(folder: string, { into }: { readonly into?: string } = {}): string {
  const directory = into ?? tempDirectory('docs-', { parent: join(root, 'data') })
  cpSync(join(GUIDES, folder), directory, { recursive: true })
  return directory
}

/** Imports one example, such as `lock/locks.mjs`, so that tests can use its exports. */
export function importExample(path: string): Promise<unknown> {
  return import(pathToFileURL(join(GUIDES, path)).href)
}
