// A subset of `npm run clients`: the libraries that rely on scripts and expiry. `.ci/run --long` runs all of them.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { commandLine } from '../../../../scripts/build/programs.mjs'

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url))
const LIBRARIES = ['redlock', 'redis-semaphore', 'rate-limit', 'connect-redis', 'keyv']

it('third-party lock, rate limit and session libraries work against Atlas KV', { timeout: 600_000 }, async () => {
  const run = promisify(execFile)(...commandLine('npm', ['run', '--silent', 'clients', '--', ...LIBRARIES]), {
    cwd: ROOT,
  })
  const { stdout } = await run.catch((error: unknown) => error as Awaited<typeof run>)
  expect(stdout).toMatch(/\n[1-9]\d* tried, 0 failed\n$/)
})
