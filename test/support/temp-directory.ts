// Temporary directories that are removed automatically. Concurrent tests must not use them, because vitest tracks only
// one current test.
import { mkdirSync, mkdtempSync, realpathSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished, TestRunner } from 'vitest'

/** Directories that last until the current test file ends. */
const fileDirectories: string[] = []

/**
 * Creates an empty directory whose name starts with `prefix`, in `parent`, which is created if necessary. Returns
 * its real path.
 *
 * In a test or `beforeEach`, it is removed after the `afterEach` hooks and after every `onTestFinished` callback that
 * is registered later, so create it before whatever uses it. Anywhere else, it is removed after the file's `afterAll`
 * hooks.
 */
export function tempDirectory(prefix = 'helios-', { parent = tmpdir() } = {}): string {
  mkdirSync(parent, { recursive: true })
  // Tools report real paths, but the temporary directory is behind a link on macOS, and may have a short name on Windows.
  const directory = realpathSync.native(mkdtempSync(join(parent, prefix)))
  if (TestRunner.getCurrentTest() === undefined) fileDirectories.push(directory)
  else onTestFinished(() => remove(directory))
  return directory
}

/** Removes the directories that were created outside tests. Only the setup file calls it. */
export async function removeFileDirectories(): Promise<void> {
  await Promise.all(fileDirectories.splice(0).map(remove))
}

function remove(directory: string): Promise<void> {
  // A killed process may still write its last file.
  return rm(directory, { recursive: true, force: true, maxRetries: 5 })
}
