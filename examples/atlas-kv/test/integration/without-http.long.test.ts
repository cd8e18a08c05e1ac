// atlasctl status of a node that was started without --http.
import { afterEach, expect, it } from 'vitest'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import type { OperatorCommand } from '../../src/config/operator-options.js'
import { runOperatorCommand } from '../../src/tools/operator.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts } from './atlas-process.js'

afterEach(cleanUp)

it.each([[{}], [{ ATLAS_REQUIREPASS: 'a password for tests' }]])(
  'atlasctl status falls back to the Redis protocol for a node started without --http (environment variables: %o)',
  async (env) => {
    const [port = 0, raft = 0, nobody = 0] = await freePorts(3)
    const flags = [`--data-dir=${tempDirectory()}`, `--listen=127.0.0.1:${port}`, `--raft-addr=127.0.0.1:${raft}`]
    await new AtlasProcess('helios-atlasd.js', flags, { env }).waitForOutput(/Configuration committed.* index=5/)
    const status = (at: number, variables: NodeJS.ProcessEnv, more: object = {}) => {
      const command = resolveAtlasctlOptions(['status', `--addr=127.0.0.1:${at}`], variables) as OperatorCommand
      return runOperatorCommand({ ...command, ...more })
    }
    const healthy = { isHealthy: true, text: expect.stringMatching(/node-1 .*healthy: all 1 members/s) }
    expect(await status(port, env)).toEqual(healthy)
    // The default behaviour without --addr, but on this test's ports.
    expect(await status(nobody, env, { resp: { host: '127.0.0.1', port } })).toEqual(healthy)
    const nowhere = status(nobody, env, { resp: { host: '127.0.0.1', port: nobody } })
    await expect(nowhere).rejects.toThrow(`no answer from 127.0.0.1:${nobody}`)
    if (!('ATLAS_REQUIREPASS' in env)) return
    await expect(status(port, {})).rejects.toThrow('refuses the password')
    await expect(status(port, { ATLAS_REQUIREPASS: 'another one' })).rejects.toThrow('refuses the password')
  },
)
