// Packs checkouts with their own `npm run pack:library`, so that the benchmarks measure the bundled package that users
// install. A package is cached until its checkout's build changes.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { join, resolve } from 'node:path'
import { extractArchive } from '../../../scripts/build/programs.mjs'
import type { Progress } from '../measure/rounds.js'
import { buildsOf, THIS_CHECKOUT, usePackages } from './checkouts.js'

const CACHE = join(THIS_CHECKOUT, 'data/bench/packed')
const PACK_SCRIPT = 'scripts/release/pack-library.mjs'
/** The folders whose modules determine a package's code. */
const INPUTS = ['dist', 'scripts/build', 'scripts/release']

/**
 * Packs this checkout and the others. From then on, `importFrom` loads their packages.
 * @throws UsageError if one of the other checkouts isn't built
 */
export function packCheckouts(others: readonly string[], progress: Progress): void {
  const checkouts = buildsOf('', others).map(({ checkout }) => checkout)
  usePackages(Object.fromEntries(checkouts.map((checkout) => [checkout, packageOf(checkout, progress)])))
}

/** Returns the folder of the checkout's extracted package. Writes only to `cache`. */
export function packageOf(checkout: string, progress: Progress, cache: string = CACHE): string {
  if (!existsSync(join(checkout, PACK_SCRIPT))) {
    progress(`${checkout} has no ${PACK_SCRIPT}, so its unbundled files are measured`)
    return checkout
  }
  const folder = join(cache, digestOf(checkout))
  if (existsSync(folder)) return folder
  progress(`packing ${checkout}`)
  mkdirSync(cache, { recursive: true })
  const stage = mkdtempSync(`${folder}-`)
  try {
    renameSync(pack({ checkout, stage }), folder)
  } catch (error) {
    // A concurrent run may have packed the same build.
    if (!existsSync(folder)) throw error
  } finally {
    rmSync(stage, { recursive: true, force: true })
  }
  return folder
}

function pack({ checkout, stage }: { readonly checkout: string; readonly stage: string }): string {
  const tarball = execFileSync(process.execPath, [join(checkout, PACK_SCRIPT), stage], { encoding: 'utf8' }).trim()
  extractArchive(readFileSync(resolve(stage, tarball)), stage)
  const extracted = join(stage, 'package')
  // Each package runs with the dependencies of its own checkout.
  symlinkSync(realpathSync(join(checkout, 'node_modules')), join(extracted, 'node_modules'), 'junction')
  return extracted
}

function digestOf(checkout: string): string {
  const hash = createHash('sha256').update(realpathSync(checkout))
  hash.update(readFileSync(join(checkout, 'package.json')))
  for (const folder of INPUTS.map((input) => join(checkout, input)).filter((path) => existsSync(path))) {
    const modules = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => /\.[cm]?js$/.test(file))
    for (const file of modules.sort()) hash.update(file).update(readFileSync(join(folder, file)))
  }
  return hash.digest('hex').slice(0, 16)
}
