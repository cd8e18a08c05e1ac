// `npm run sim:matrix [-- SEEDS]`: runs the same seeds on several Node versions, each installed through npm.
// A simulation depends only on its seed, so the hash over all traces must be identical. Exits with 1 if it isn't.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { binaryOf } from './runtimes/binaries.mjs'
import { nodeOf } from './runtimes/list.mjs'

const VERSIONS = ['20.20.2', '22.23.3', '24.21.0', '26.10.0']

const root = fileURLToPath(new URL('../..', import.meta.url))
const run = promisify(execFile)

async function tracesOf(version, seeds) {
  const main = join(root, 'test/tools/dist/sim/sim-main.js')
  const { stderr } = await run(await binaryOf(nodeOf(version)), [main, '--seeds', seeds], { cwd: root })
  return /^traces: (\w+)/m.exec(stderr)?.[1] ?? 'none'
}

const seeds = process.argv[2] ?? '60'
if (!/^[1-9]\d{0,5}$/.test(seeds)) {
  console.error(`SEEDS must be an integer from 1 to 999999, but is '${seeds}'\nusage: npm run sim:matrix -- [SEEDS]`)
  process.exit(2)
}
const hashes = new Set()
for (const version of VERSIONS) {
  const hash = await tracesOf(version, seeds)
  hashes.add(hash)
  console.error(`node ${version}: ${hash}`)
}
const isSame = hashes.size === 1 && !hashes.has('none')
console.log(`versions=${VERSIONS.length} seeds=${seeds} traces=${[...hashes].join(',')} same=${isSame}`)
process.exitCode = isSame ? 0 : 1
