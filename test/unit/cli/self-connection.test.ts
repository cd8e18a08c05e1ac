// The command's dial to an admin port on which nothing listens may connect to itself.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { lingersOn, selfConnectingPort } from '../../support/self-connections.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from './helios.js'

it.runIf(has('linux')).each(['http', 'https'])(
  'an %s request that connects to itself is reported as refused, and leaves no TIME-WAIT',
  async (scheme) => {
    const port = await selfConnectingPort()
    const file = join(tempDirectory(), 'token')
    writeFileSync(file, '0123456789abcdef0123456789abcdef')
    const { stdout, stderr } = await helios('status', `--endpoints=${scheme}://127.0.0.1:${port}`, '--token-file', file)
    expect(stdout + stderr).toContain('ECONNREFUSED')
    expect(lingersOn(port)).toBe(false)
  },
)
