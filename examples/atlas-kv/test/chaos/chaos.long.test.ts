// `npm run chaos` really injects the faults that it reports, and detects a deliberately broken cluster.
import { execFile } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { has } from '../../../../test/support/facilities.js'
import { NEWEST_VERSION } from '../../src/state-machine/command.js'
import { readHistory } from './src/checker/history.js'

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))
const COMMAND = [
  'scripts/ensure.mjs',
  '--build=examples/atlas-kv/test/chaos',
  'node',
  'examples/atlas-kv/test/chaos/dist/chaos-main.js',
]
const SLOW = { timeout: 300_000 }
const PASSED = /^availability=.* linearizable=ok lost=0 .* problems=0$/m

interface Run {
  readonly code: number
  readonly output: string
  /** Holds the histories, logs and data, if the run kept them. */
  readonly directory: string
}

async function run(args: string, env: NodeJS.ProcessEnv = {}): Promise<Run> {
  const options = { cwd: ROOT, env: { ...process.env, ...env } }
  const ended = await new Promise<Omit<Run, 'directory'>>((resolve) => {
    const child = execFile(process.execPath, [...COMMAND, ...args.split(' ')], options, (_error, out, errors) => {
      resolve({ code: child.exitCode ?? -1, output: out + errors })
    })
  })
  const [, directory = ''] = /histories, logs and data are in (.+)$/m.exec(ended.output) ?? []
  onTestFinished(({ task }) => {
    // The output of a failed run refers to the logs of its nodes, which are the only record of the cause.
    if (directory !== '' && task.result?.state !== 'fail') rmSync(directory, { recursive: true })
  })
  return { ...ended, directory }
}

/** What all nodes have logged. */
function logsOf({ directory }: Run): string {
  const logs = join(directory, 'logs')
  return readdirSync(logs)
    .map((name) => readFileSync(join(logs, name), 'utf8'))
    .join('')
}

test(
  'the chaos test detects a deliberately broken cluster that serves stale reads from followers, and saves the recorded client operations',
  SLOW,
  async () => {
    const { code, output, directory } = await run('--seed=6 --fault=partition --break=local-reads')
    expect(output).toMatch(/is not linearizable/)
    expect(output).toMatch(/^availability=.* linearizable=no,\d+ /m)
    expect(code).toBe(1)
    expect(existsSync(directory)).toBe(true)
    expect(readdirSync(join(directory, 'histories'))).toContain('round-1.ndjson')
    expect(readdirSync(join(directory, 'data/node-1'))).toContain('raft')
  },
)

// With seeds 9 and 10, the first fault starts after 1.2 seconds. A fault that has started always runs to completion.
test.each([
  ['add-node', /^maintenance added=[1-9]/m],
  ['remove-node', /^maintenance added=\d+ removed=[1-9]/m],
  ['replace-node', /^maintenance added=0 removed=0 wiped=[1-9]/m],
])(
  "the chaos test's %s fault changes the cluster membership while clients keep sending requests",
  SLOW,
  async (kind, steps) => {
    const ended = await run(`--seed=9 --seconds=5 --keep --fault=${kind}`)
    expect(ended.output).toMatch(PASSED)
    expect(ended.output).toMatch(steps)
    expect(ended.output).toMatch(new RegExp(`^longestPauseMs ${kind}=\\d+$`, 'm'))
    expect(logsOf(ended)).toContain('Asking to join')
  },
)

test.runIf(has('gitHistory'))(
  "the chaos test's rolling upgrade from the previous release, with a rollback, ends at the newest state machine version",
  // This run also builds the previous release.
  { timeout: 3 * SLOW.timeout },
  async () => {
    const { output } = await run('--seed=2 --seconds=1 --fault=upgrade')
    expect(output).toMatch(PASSED)
    expect(output).toMatch(
      new RegExp(` upgraded=4 rolledBack=1 renewed=0 stateVersions=(\\d+,)?${NEWEST_VERSION}$`, 'm'),
    )
  },
)

test(
  'without a git repository to get the previous release from, the chaos test skips the rolling upgrade but still exercises TLS and Lua scripts',
  SLOW,
  async () => {
    const args = '--seed=10 --seconds=5 --keep --proxies --fault=upgrade --fault=certificate'
    const ended = await run(args, { GIT_DIR: join(ROOT, 'no-such-repository') })
    expect(ended.output).toMatch(/^no rolling upgrade: .*git fetch --unshallow/m)
    expect(ended.output).toMatch(/ tls=yes upgradeFrom=none$/m)
    expect(ended.output).toMatch(/ upgraded=0 rolledBack=0 renewed=[1-9]/)
    expect(ended.output).toMatch(PASSED)
    expect(logsOf(ended)).toContain('New certificate')
    const history = await readHistory(join(ended.directory, 'histories/round-1.ndjson'))
    expect(history.some(({ input, outcome }) => outcome === 'ok' && 'script' in input)).toBe(true)
  },
)
