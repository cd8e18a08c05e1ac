// Trial of `redis-cli --scan`, the usual way to list keys from a shell.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expectEqual, NotTried, type Trial } from '../trial.js'

const KEYS = 1_000
const run = promisify(execFile)

export const REDIS_CLI: readonly Trial[] = [
  {
    library: 'redis-cli',
    async version() {
      const { stdout } = await run('redis-cli', ['--version']).catch(() => {
        throw new NotTried('redis-cli is not installed (Debian: apt install redis-tools)')
      })
      return /\d[\d.]*/.exec(stdout)?.[0] ?? '?'
    },
    tried: `--scan --pattern finds ${KEYS} keys, each once, on each node`,
    async run(cluster) {
      const keys = Array.from({ length: KEYS }, (_, i) => `redis-cli:${i}`)
      await cluster.call('MSET', ...keys.flatMap((key) => [key, 'v']))
      for (const port of cluster.ports) {
        const { stdout } = await run('redis-cli', ['-p', String(port), '--scan', '--pattern', 'redis-cli:*'])
        expectEqual(stdout.trim().split('\n').sort(), [...keys].sort(), 'the keys')
      }
      return `${cluster.ports.length} nodes`
    },
  },
]
