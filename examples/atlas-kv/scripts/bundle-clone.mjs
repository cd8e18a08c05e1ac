// Bundles the Atlas KV programs for running from a clone. scripts/ensure.mjs runs it after a build.
import { utimesSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { MARK } from './clone-programs.mjs'

const dist = dirname(MARK)
// Anything compiled after this point may be missing from the bundles.
const began = new Date()
await rm(MARK, { force: true })
try {
  // The bundler has no binary for some systems.
  const { bundlePrograms } = await import('./packed-programs.mjs')
  await bundlePrograms({ from: dist, to: dist })
  writeFileSync(MARK, '')
  utimesSync(MARK, began, began)
} catch (error) {
  console.error(`Atlas KV starts more slowly from this clone, because its programs can't be bundled: ${error.message}`)
}
