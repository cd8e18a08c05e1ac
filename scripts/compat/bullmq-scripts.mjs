// Compares the Lua scripts of a BullMQ release with the last reviewed ones. Our backend reimplements their logic, and
// no other check notices when BullMQ changes a script.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'

const REVIEWED = new URL('bullmq-scripts.json', import.meta.url)
const COMMANDS = 'dist/esm/commands'

/** Returns the hash of each of BullMQ's Lua scripts and includes, by path. */
function hashesOf(bullmq) {
  const folder = join(bullmq, COMMANDS)
  const names = existsSync(folder) ? readdirSync(folder, { recursive: true }) : []
  const hashOf = (name) =>
    createHash('sha256')
      .update(readFileSync(join(folder, name)))
      .digest('hex')
      .slice(0, 16)
  const scripts = names.filter((name) => name.endsWith('.lua')).map((name) => [name.replaceAll(sep, '/'), hashOf(name)])
  return Object.fromEntries(scripts.sort(([one], [other]) => (one < other ? -1 : 1)))
}

/**
 * Describes which Lua scripts differ from the reviewed ones and what to do about it; null if none differs. A release
 * older than the reviewed one is not compared.
 */
export function changedScripts(bullmq, reviewed = JSON.parse(readFileSync(REVIEWED, 'utf8'))) {
  const version = versionOf(bullmq)
  if (version.split('-')[0].localeCompare(reviewed.release, 'en', { numeric: true }) < 0) return null
  const before = reviewed.scripts
  const now = hashesOf(bullmq)
  const changes = Object.keys({ ...before, ...now })
    .filter((name) => before[name] !== now[name])
    .map((name) => `${name} (${name in before ? (name in now ? 'changed' : 'removed') : 'new'})`)
  if (changes.length === 0) return null
  return (
    `its Lua scripts differ from those of ${reviewed.release}: ${changes.join(', ')}. ` +
    `Compare ${COMMANDS} of both releases, put each changed rule into src/cluster/state/bullmq under a new state version, ` +
    `and then run: npm run bullmq -- --reviewed ${version}`
  )
}

/** Records this release's scripts as the reviewed ones. */
export function recordReview(bullmq) {
  const scripts = hashesOf(bullmq)
  if (Object.keys(scripts).length === 0) throw new Error(`this release has no Lua scripts in ${COMMANDS}`)
  writeFileSync(REVIEWED, `${JSON.stringify({ release: versionOf(bullmq), scripts }, null, 2)}\n`)
}

export function versionOf(bullmq) {
  return JSON.parse(readFileSync(join(bullmq, 'package.json'), 'utf8')).version
}
