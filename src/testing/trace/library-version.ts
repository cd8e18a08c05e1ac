// This module reads package.json, so it is kept separate: the playground's build replaces it with the literal version.
import { readFileSync } from 'node:fs'

/** Version of this library, from its package.json. */
export const LIBRARY_VERSION: string = readVersion()

function readVersion(): string {
  const file = new URL('../../../package.json', import.meta.url)
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string }).version
}
