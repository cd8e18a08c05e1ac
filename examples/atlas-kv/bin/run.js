// Runs a program from dist. In a clone that hasn't been built yet, as after `npm ci`, it builds first. An installed package is already
// built and has no build tools.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = new URL('../../../', import.meta.url)
const ensure = fileURLToPath(new URL('scripts/ensure.mjs', root))

/**
 * Node.js opens all of a program's imports at once. Loading them in parts needs fewer descriptors, which may be scarce on a server. It is
 * slower, so the other programs skip it. Bundled programs have few files.
 */
const SERVERS = ['main', 'raft-example']
export const PARTS = [
  'helios-raft/core',
  // The root entry point alone would open too many files, so one of its components goes first.
  new URL('dist/node/calls/calls.js', root).href,
  'helios-raft',
  'helios-raft/tcp',
  'helios-raft/files',
  'helios-raft/wal',
  'helios-raft/level',
]

/** A program of Atlas KV, by its name. */
export async function run(name) {
  const isClone = existsSync(ensure)
  const compiled = new URL(`../dist/${name}.js`, import.meta.url)
  const joined = isClone ? await joinedInClone(name) : null
  if (joined !== null) await import(joined)
  else await runProgram(compiled, isClone && SERVERS.includes(name) ? PARTS : [])
}

/** In a package, the files in `dist` forward to the bundled ones. */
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
  // The build's output must not mix with the program's.
  const { status } = spawnSync(process.execPath, [ensure], { stdio: ['ignore', 2, 2] })
  if (status !== 0) process.exit(status ?? 1)
}
