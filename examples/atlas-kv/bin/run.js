// Runs a program of dist. On a clone where nothing was built yet, as after `npm ci`, that is done first. An installed package has
// all of it, and nothing to build it with.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = new URL('../../../', import.meta.url)
const ensure = fileURLToPath(new URL('scripts/ensure.mjs', root))

/**
 * Node.js opens all files that a program imports at once. In parts they need fewer descriptors, of which a system may allow few to a server.
 * It takes longer, so the others do without. Joined programs have few files.
 */
const SERVERS = ['main', 'raft-example']
export const PARTS = ['helios-raft', 'helios-raft/tcp', 'helios-raft/files', 'helios-raft/wal', 'helios-raft/level']

/** A program of Atlas KV, by its name. */
export async function run(name) {
  const isClone = existsSync(ensure)
  const compiled = new URL(`../dist/${name}.js`, import.meta.url)
  const joined = isClone ? await joinedInClone(name) : null
  if (joined !== null) await import(joined)
  else await runProgram(compiled, isClone && SERVERS.includes(name) ? PARTS : [])
}

/** In a package the files of `dist` lead to the joined ones. */
async function joinedInClone(name) {
  const { joinedProgram } = await import(new URL('../scripts/clone-programs.mjs', import.meta.url))
  return joinedProgram(name)
}

/** The program of any example, by the URL of its compiled file. @param parts - packages that are loaded before it */
export async function runProgram(program, parts = []) {
  const isBuilt = [program, new URL('dist/index.js', root)].every((file) => existsSync(file))
  if (!isBuilt && existsSync(ensure)) build()
  for (const part of parts) await import(part)
  await import(program)
}

function build() {
  console.error('building what is missing ...')
  // What it says is not the program's output.
  const { status } = spawnSync(process.execPath, [ensure], { stdio: ['ignore', 2, 2] })
  if (status !== 0) process.exit(status ?? 1)
}
