import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('../../../scripts/compat/runtimes/programs/busy-pool.mjs', import.meta.url))

test.runIf(has('mkfifo'))(
  "a node on walStorage writes, rolls segments, renews its lock, reads its log, and stores and reads a snapshot while libuv's thread pool is blocked",
  { timeout: 90_000 },
  async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, tempDirectory('helios-pool-')])
    expect(stdout).toMatch(/^ok$/m)
  },
)
