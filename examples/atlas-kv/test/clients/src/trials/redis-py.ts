// redis-py over RESP2 and RESP3, in a Python of its own: a virtual environment in a temporary directory.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { TrialCluster, Writing } from '../trial-cluster.js'
import { NotTried, type Trial } from '../trial.js'

const VERSION = '8.2.1'
const PROGRAM = fileURLToPath(new URL('../../python/redis_trial.py', import.meta.url))
const run = promisify(execFile)

/** Of the Python that has redis-py. Rejects with NotTried. */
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

/** Runs to its end; its last line tells what was wrong. */
async function finish(...args: readonly (string | number)[]): Promise<void> {
  const program = (await python) ?? ''
  await run(program, [PROGRAM, ...args.map(String)]).catch((error: { stderr?: string }) => {
    throw new Error(error.stderr?.trim().split('\n').at(-1) ?? String(error))
  })
}

/** As a client of a Redis Cluster, until it is told to end. */
export async function writeWithPython(
  protocol: 2 | 3,
  { ports, security }: Pick<TrialCluster, 'ports' | 'security'>,
): Promise<Writing> {
  const login = security && {
    ATLAS_TRIAL_CA: join(security.certificates, 'ca.crt'),
    ATLAS_TRIAL_PASSWORD: security.password,
  }
  const child: ChildProcess = spawn((await python) ?? '', [PROGRAM, 'cluster', ...[protocol, ...ports].map(String)], {
    stdio: 'pipe',
    env: { ...process.env, ...login },
  })
  const acknowledged: string[] = []
  const errors = new Map<string, number>()
  const note = (text: string): void => void errors.set(text, (errors.get(text) ?? 0) + 1)
  if (child.stdout !== null) {
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (line.startsWith('ok ')) acknowledged.push(line.slice(3))
      else note(line.slice('error '.length))
    })
  }
  // What the library logs while it looks for another node.
  child.stderr?.resume()
  const closed = once(child, 'close')
  const end = async (): Promise<void> => {
    child.stdin?.end()
    await closed
  }
  return { acknowledged, errors, end }
}

const trialsOf = (protocol: 2 | 3): readonly Trial[] => {
  const library = `redis-py, RESP${protocol}`
  return [
    {
      ...{ library, version: redisPyVersion },
      tried: 'a value, a pipeline, WATCH and SCAN on each node',
      async run({ ports }) {
        await finish('plain', protocol, ...ports)
        return `${ports.length} nodes`
      },
    },
    {
      ...{ library, version: redisPyVersion },
      tried: 'lock(): one of six threads on three nodes at a time',
      async run({ ports }) {
        await finish('lock', protocol, ...ports)
        return 'never two'
      },
    },
    {
      ...{ library, version: redisPyVersion },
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

export const REDIS_PY: readonly Trial[] = [...trialsOf(2), ...trialsOf(3)]
