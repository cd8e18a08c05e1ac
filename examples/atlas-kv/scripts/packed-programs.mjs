// Bundles each Atlas KV program into a few files: finding, reading and linking 800 small ones took more than half the CPU time of a start.
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { rolldown } from 'rolldown'
import { FOLDER } from './clone-programs.mjs'
import { failOnWarning, isPackage } from '../../../scripts/build/bundle-library.mjs'

/** The programs in bin. All other files in dist stay as they are, for programs that embed Atlas. */
export const PROGRAMS = ['main', 'atlasctl', 'raft-example']
/**
 * Packages that are bundled too. They also stay in node_modules, with their licences. The others have native code or are loaded on demand.
 */
const BUNDLED_PACKAGES = [
  'helios-raft',
  'msgpackr',
  'eventemitter3',
  'yaml',
  'hono',
  '@hono/node-server',
  'prom-client',
]

const isOf = (id) => (name) => id === name || id.startsWith(`${name}/`)

/** @param places - `from`: the compiled `dist`; `to`: the `dist` in which to create the bundle directory */
export async function bundlePrograms({ from, to }) {
  const bundle = await rolldown({
    input: PROGRAMS.map((name) => join(from, `${name}.js`)),
    platform: 'node',
    external: (id) => isPackage(id) && !BUNDLED_PACKAGES.some(isOf(id)),
    onLog: failOnWarning,
  })
  // Function and class names may appear in a program's output.
  const dir = join(to, FOLDER)
  await rm(dir, { recursive: true, force: true })
  await bundle.write({ dir, format: 'esm', keepNames: true })
  await bundle.close()
}
