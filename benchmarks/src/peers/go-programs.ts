// Builds the Go programs that run the other systems (benchmarks/peers). Go's build cache decides what needs rebuilding.
import { execFile, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Program } from './program.js'
import { COMMAND_BYTES, type Measurement, type System } from './system.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const sources = join(root, 'benchmarks/peers')
const built = join(root, 'data/bench/peers')

type GoProgram = 'dragonboat' | 'hashicorp-raft' | 'etcd-member' | 'etcd-load' | 'etcd-regions'

export function goProgram(name: GoProgram): string {
  return join(built, process.platform === 'win32' ? `${name}.exe` : name)
}

/** Returns a function that runs a workload in a program that uses the Go package `load`. */
export function measureIn(program: Program): System['measure'] {
  return async ({ operation, callers, commandBytes = COMMAND_BYTES }, seconds) => {
    const request = { operation, callers, seconds, bytes: commandBytes }
    return JSON.parse(await program.request(JSON.stringify(request))) as Measurement
  }
}

/** @throws Error with the message of the compiler or the module proxy */
export async function buildGoPrograms(): Promise<void> {
  await promisify(execFile)('go', ['build', '-buildvcs=false', '-o', `${built}/`, './...'], { cwd: sources })
}

/** Versions of Go and of the pinned modules. */
export function goVersions(): readonly string[] {
  const { stdout } = spawnSync('go', ['env', 'GOVERSION'], { cwd: sources, encoding: 'utf8' })
  return [stdout.trim(), ...directModules(readFileSync(join(sources, 'go.mod'), 'utf8'))]
}

/** Returns `owner/module version` for each direct dependency in a go.mod. */
export function directModules(goMod: string): readonly string[] {
  const lines = goMod.matchAll(/^\t[\w.-]+\/(\S+) (v\S+)$/gm)
  return [...lines].map(([, module, version]) => `${module} ${version}`)
}
