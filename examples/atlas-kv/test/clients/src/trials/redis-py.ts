// Trials of redis-py over RESP2 and RESP3, installed in a temporary virtual environment.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { COUNTERS, IncrementChecker } from '../increment-checker.js'
import type { TrialCluster, KeyWriter } from '../trial-cluster.js'
import { NotTried, type Trial } from '../trial.js'

const VERSION = '8.2.1'
const PROGRAM = fileURLToPath(new URL('../../python/redis_trial.py', import.meta.url))
const run = promisify(execFile)

/** Path of the Python interpreter that has redis-py. Rejects with NotTried if installation fails. */
let python: Promise<string> | null = null

async function install(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'atlas-redis-py-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  await run('python3', ['-m', 'venv', directory]).catch(() => {
    throw new NotTried('python3 with venv is not installed (Debian: apt install python3-venv)')
  })
  const program = join(directory, process.platform === 'win32' ? 'Scripts/python.exe' : 'bin/python')
  await run(program, ['-m', 'pip', 'install', '--quiet', `redis==${VERSION}`]).catch((error: Error) => {
    throw new NotTried(`pip can't install redis ${VERSION}: ${error.message.trim().split('\n').at(-1)}`)
  })
  return program
}

export async function redisPyVersion(): Promise<string> {
  python ??= install()
  await python
  return VERSION
}

/** Runs the Python program to completion. On failure, rejects with the last line of its stderr. */
async function runToCompletion(...args: readonly (string | number)[]): Promise<void> {
  const program = (await python) ?? ''
  await run(program, [PROGRAM, ...args.map(String)]).catch((error: { stderr?: string }) => {
    throw new Error(error.stderr?.trim().split('\n').at(-1) ?? String(error))
  })
}

/** Writes keys with redis-py in Redis Cluster mode until stopped. */
export async function writeWithPython(
  protocol: 2 | 3,
  { ports, security }: Pick<TrialCluster, 'ports' | 'security'>,
): Promise<KeyWriter> {
  const login = security && {
    ATLAS_TRIAL_CA: join(security.certificates, 'ca.crt'),
    ATLAS_TRIAL_PASSWORD: security.password,
  }
  const acknowledged: string[] = []
  const errors = new Map<string, number>()
  const note = (text: string): void => void errors.set(text, (errors.get(text) ?? 0) + 1)
  const end = await startProgram(['cluster', protocol, ...ports], { ...login }, (line) => {
    if (line.startsWith('ok ')) acknowledged.push(line.slice(3))
    else note(line.slice('error '.length))
  })
  return { acknowledged, errors, end }
}

/** Starts the Python program and resolves with a function that stops it. */
async function startProgram(
  args: readonly (string | number)[],
  variables: NodeJS.ProcessEnv,
  onLine: (line: string) => void,
): Promise<KeyWriter['end']> {
  const child = spawn((await python) ?? '', [PROGRAM, ...args.map(String)], { env: { ...process.env, ...variables } })
  createInterface({ input: child.stdout }).on('line', onLine)
  // Discard the library's log output during failover.
  child.stderr.resume()
  const closed = once(child, 'close')
  return async () => {
    child.stdin.end()
    await closed
  }
}

const counter = (repeats: boolean): Trial => ({
  library: 'redis-py, RESP3',
  version: redisPyVersion,
  tried: `RedisCluster: INCR under kills, ${repeats ? 'by default' : 'retry=Retry(NoBackoff(), 0)'}`,
  async run(cluster) {
    const counting = new IncrementChecker()
    const args = [repeats ? 'count' : 'count-once', 3, ...cluster.ports]
    const end = await startProgram(args, { ATLAS_TRIAL_COUNTERS: String(COUNTERS) }, (line) => {
      const [outcome, key = '', ...rest] = line.split(' ')
      if (outcome === 'ok') counting.answered(key, Number(rest[0]))
      else counting.failed(key, rest.join(' '))
    })
    return await counting.underKills(cluster, { end, repeats })
  },
})

const trialsOf = (protocol: 2 | 3): readonly Trial[] => {
  const library = `redis-py, RESP${protocol}`
  return [
    {
      library,
      version: redisPyVersion,
      tried: 'a value, a pipeline, WATCH and SCAN on each node',
      async run({ ports }) {
        await runToCompletion('plain', protocol, ...ports)
        return `${ports.length} nodes`
      },
    },
    {
      library,
      version: redisPyVersion,
      tried: 'lock(): one of six threads on three nodes at a time',
      async run({ ports }) {
        await runToCompletion('lock', protocol, ...ports)
        return 'never two'
      },
    },
    {
      library,
      version: redisPyVersion,
      tried: 'RedisCluster: each node killed in turn',
      async run(cluster) {
        const writing = await writeWithPython(protocol, cluster)
        try {
          return await cluster.killEach(writing)
        } finally {
          await writing.end()
        }
      },
    },
  ]
}

export const REDIS_PY: readonly Trial[] = [...trialsOf(2), ...trialsOf(3), counter(true), counter(false)]
