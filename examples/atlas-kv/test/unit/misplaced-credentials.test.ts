// No error or report shows a credential that was given in place of its file's path.
import { join } from 'node:path'
import { consoleLogger } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { readCredentials } from '../../src/access/credentials.js'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import { parseConfigFile } from '../../src/config/config-file.js'
import { resolveAtlasOptions } from '../../src/config/options.js'
import { Certificates } from '../../src/net/certificates.js'
import { loadAtlasOptions } from '../../src/server/load-options.js'
import { credentialsOf } from '../../src/tools/credentials.js'
import { everythingIn, MISPLACED_CREDENTIALS } from '../../../../test/support/misplaced-credentials.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const FILE_VARIABLES = ['TLS_KEY', 'TLS_CERT', 'TLS_CA', 'RAFT_SECRET_FILE', 'REQUIREPASS_FILE', 'USERS_FILE']

async function failureOf(action: () => unknown): Promise<string> {
  return await Promise.try(action).then(() => 'no error', everythingIn)
}

describe.each(MISPLACED_CREDENTIALS)('%s in place of a path', (_, text) => {
  it.each(['--check-config', '--print-config'])('%s names each setting, but not its value', async (flag) => {
    const environment = Object.fromEntries(FILE_VARIABLES.map((name) => [`ATLAS_${name}`, text]))
    const report = (await loadAtlasOptions([flag], environment)) as { text: string }
    for (const name of Object.keys(environment)) expect(report.text).toContain(name)
    expect(report.text).not.toContain('HIDDEN')
  })

  it('the errors of the server and of atlasctl name the flag, but not its value', async () => {
    const files = { cert: text, key: text, ca: null }
    const loads: [string, () => unknown][] = [
      ['--requirepass-file', () => readCredentials({ password: null, passwordFile: text, usersFile: null })],
      ['--users-file', () => readCredentials({ password: null, passwordFile: null, usersFile: text })],
      ['--tls-cert', () => new Certificates({ files, logger: consoleLogger('silent') })],
      ['--config', () => loadAtlasOptions([], { ATLAS_CONFIG: text })],
      ['--requirepass-file', () => credentialsOf({ user: 'default', password: { file: text }, ca: null })],
      ['--tls-ca', () => credentialsOf({ user: 'default', password: null, ca: text })],
    ]
    for (const [flag, load] of loads) {
      const failure = await failureOf(load)
      expect(failure).toContain(`cannot read the file of ${flag}`)
      expect(failure).not.toContain('HIDDEN')
    }
  })
})

it("the error for a file's content that the shell has split into arguments shows none of them", async () => {
  const failure = await failureOf(() => resolveAtlasOptions(['--requirepass-file', 'HIDDEN-1', 'HIDDEN-2'], {}))
  expect(failure).toContain('unexpected argument after --requirepass-file')
  expect(failure).not.toContain('HIDDEN')
})

it.each([
  ['a stray argument', ['status', '--requirepass-file', 'HIDDEN-1', 'HIDDEN-2']],
  ['an action', ['members', '--requirepass-file=HIDDEN-1', 'HIDDEN-2']],
  ['the command', ['--requirepass-file', 'HIDDEN-1', 'HIDDEN-2', 'status']],
])('a second password that atlasctl takes for %s is not shown', async (_, argv) => {
  const failure = await failureOf(() => resolveAtlasctlOptions(argv))
  expect(failure).toContain('not shown, in case it is part of a credential')
  expect(failure).not.toContain('HIDDEN')
})

it('the error for a mangled value of a file setting in the configuration file omits the value', async () => {
  const file = parseConfigFile(Buffer.from('security:\n  requirepass_file: \u201cHIDDEN\u201d\n'), 'f.yaml')
  const failure = await failureOf(() => resolveAtlasOptions([], {}, file))
  expect(failure).toContain('typographic quote')
  expect(failure).not.toContain('HIDDEN')
})

it.each(['--check-config', '--print-config'])('%s shows a missing file in an existing folder', async (flag) => {
  const path = join(tempDirectory(), 'not-deployed')
  const report = (await loadAtlasOptions([flag], { ATLAS_REQUIREPASS_FILE: path })) as { text: string }
  expect(report.text).toContain('not-deployed')
})
