// Compares the files of a folder at two moments.
import { createHash } from 'node:crypto'
import { lstatSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Returns the names of the files that `work` has added, changed or removed.
 * @param {string} folder - no process may be using it, before or after `work`
 * @param {() => Promise<unknown>} work
 */
export async function filesChangedBy(folder, work) {
  const before = hashesIn(folder)
  await work()
  const after = hashesIn(folder)
  return [...new Set([...before.keys(), ...after.keys()])].filter((name) => before.get(name) !== after.get(name))
}

function hashesIn(folder) {
  const names = readdirSync(folder, { recursive: true }).filter((name) => lstatSync(join(folder, name)).isFile())
  const hashOf = (name) => createHash('sha256').update(readFileSync(join(folder, name)))
  return new Map(names.map((name) => [name, hashOf(name).digest('hex')]))
}
