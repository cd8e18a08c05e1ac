// Reads the list of test files that a whole run includes only at full size.
import { existsSync, readFileSync } from 'node:fs'

export const FULL_SIZE_ONLY = 'test/full-size-only.txt'

/**
 * Returns the listed paths, relative to the current folder, which is the project's root.
 * @throws Error if a line names no long test file, or gives no reason
 */
export function fullSizeOnlyFiles() {
  const lines = readFileSync(FULL_SIZE_ONLY, 'utf8').split('\n')
  return lines
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map(fileOf)
}

function fileOf(line) {
  const [file, reason] = line.split(/\s+/)
  if (!file.endsWith('.long.test.ts') || !existsSync(file)) {
    throw new Error(`${FULL_SIZE_ONLY} lists ${file}, which is not a long test file. Correct or remove that line`)
  }
  if (reason === undefined) throw new Error(`${FULL_SIZE_ONLY} gives no reason for ${file}. Add one after the path`)
  return file
}
