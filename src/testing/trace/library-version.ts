// Reads files of the package, so it has its own module, which the playground's build replaces with the version itself.
import { readFileSync } from 'node:fs'

/** Version of this library, from its package.json. */
export const LIBRARY_VERSION: string = readVersion()

function readVersion(): string {
  const file = new URL('../../../package.json', import.meta.url)
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string }).version
}
