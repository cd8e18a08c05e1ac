// `npm run test:node -- RELEASE [ARGUMENT...]`: runs `npm test` on the newest version of a Node.js release line, such
// as 26, or on the newest release of all. Further arguments go to `npm test`, whose exit code it returns.
import { spawnSync } from 'node:child_process'
import { delimiter, dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { commandLine } from '../build/programs.mjs'
import { binaryOf, newestVersionOf } from './runtimes/binaries.mjs'
import { nodeOf } from './runtimes/list.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Returns an environment in which every program that starts `node` by name, as npm scripts do, runs on that release. */
async function environmentOf(release) {
  const version = await newestVersionOf(nodeOf(release === 'newest' ? '*' : release))
  const binary = await binaryOf(nodeOf(version))
  const env = { ...process.env, PATH: dirname(binary) + delimiter + process.env.PATH }
  // A binary that can't be executed would be skipped silently in favour of the next one on the PATH.
  const { stdout, stderr, error } = spawnSync('node', ['--version'], { env, encoding: 'utf8' })
  const found = error?.message ?? `${stdout}${stderr}`.trim()
  if (found !== `v${version}`) throw new Error(`expected v${version} from ${binary}, but got: ${found}`)
  console.error(`testing on Node.js ${version}`)
  return env
}

const [release = '', ...args] = process.argv.slice(2)
if (!/^(newest|[1-9]\d*)$/.test(release)) {
  console.error('usage: npm run test:node -- MAJOR|newest [arguments of npm test]')
  process.exit(release === '--help' ? 0 : 2)
}
const env = await environmentOf(release).catch((error) => {
  console.error(`No test ran, because Node.js ${release} can't be obtained through npm: ${error.message}`)
  process.exit(1)
})
const { status, error } = spawnSync(...commandLine('npm', ['test', '--silent', '--', ...args]), {
  cwd: root,
  env,
  stdio: 'inherit',
})
if (error) throw error
process.exitCode = status ?? 1
