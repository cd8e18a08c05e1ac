// Runs every scenario of `npm run upgrade-test` from the previous release, with short pauses between the changes.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { has } from '../../support/facilities.js'

const PROGRAM = fileURLToPath(new URL('main.mjs', import.meta.url))
const { PREVIOUS_RELEASE } = await import(new URL('../../../scripts/compat/old-releases.mjs', import.meta.url).href)

test.runIf(has('gitHistory'))(
  'rolling upgrades from the previous release, and rollbacks to it, lose no write or job',
  { timeout: 1_200_000 },
  async ({ signal }) => {
    const args = [PROGRAM, '--from', PREVIOUS_RELEASE, '--seconds', '1']
    const { error, printed } = await new Promise<{ error: unknown; printed: string }>((resolve) =>
      execFile(process.execPath, args, { signal }, (error, stdout, stderr) =>
        resolve({ error, printed: stdout + stderr }),
      ),
    )
    expect(error, printed).toBeNull()
    expect(printed).toMatch(/^from=\w+ to=today writes=[1-9]\d* lost=0 /m)
  },
)
