// The programs of Atlas KV, each joined to a few files: more than half of the processor time of a start went into finding, reading and
// linking 800 small ones.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { rolldown } from 'rolldown'
import { FOLDER } from './clone-programs.mjs'
import { failOnWarning, isPackage } from '../../../scripts/join-library.mjs'

/** Those of bin. All other files of dist stay as they are, for programs that have Atlas inside. */
export const PROGRAMS = ['main', 'atlasctl', 'raft-example']
/**
 * Packages that are joined too. They also stay in node_modules, with their licences. The rest has native code, or is loaded only when it
 * is needed.
 */
const JOINED = ['helios-raft', 'msgpackr', 'eventemitter3', 'yaml', 'hono', '@hono/node-server', 'prom-client']

const isOf = (id) => (name) => id === name || id.startsWith(`${name}/`)

/** @param places - `from`: the compiled `dist`; `to`: the `dist` that gets the folder with the joined programs */
export async function joinPrograms({ from, to }) {
  const bundle = await rolldown({
    input: PROGRAMS.map((name) => join(from, `${name}.js`)),
    platform: 'node',
    external: (id) => isPackage(id) && !JOINED.some(isOf(id)),
    onLog: failOnWarning,
  })
  // Names of functions and classes may be part of what a program says.
  const dir = join(to, FOLDER)
  rmSync(dir, { recursive: true, force: true })
  await bundle.write({ dir, format: 'esm', keepNames: true })
  await bundle.close()
}
