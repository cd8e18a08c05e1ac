// The flags of the commands for running nodes. Nothing here dials.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { commandFirst } from '../../../src/cli/command-first.js'
import { inCommandTerms } from '../../../src/cli/online/command-terms.js'
import { connectionOf } from '../../../src/cli/online/connection.js'
import { HOW_TO_SAVE, OTHER_ENCODINGS } from '../../support/encodings.js'
import { tempDirectory } from '../../support/temp-directory.js'

function tokenFile(): string {
  const file = join(tempDirectory('connection-'), 'token')
  writeFileSync(file, '4f9c2a7be1d04c55a3e86b7f0d12c9aa')
  return file
}

const parse = (flags: Parameters<typeof connectionOf>[0]) =>
  connectionOf({ endpoints: ['localhost:1'], 'token-file': tokenFile(), ...flags })

it.each([
  [['127.0.0.1:1,localhost:2']],
  [['127.0.0.1:1, localhost:2,']],
  [['127.0.0.1:1 localhost:2']],
  [['127.0.0.1:1\r\nlocalhost:2\r\n']],
  [['"127.0.0.1:1;LOCALHOST:2"']],
  [['["http://127.0.0.1:1/", "HTTP://localhost:2"]']],
  [['127.0.0.1:1', 'localhost:2', 'http://127.0.0.1:1']],
])('the endpoints %j are understood', async (endpoints) => {
  expect((await parse({ endpoints })).endpoints).toEqual(['http://127.0.0.1:1', 'http://localhost:2'])
})

it('plain HTTP beyond loopback needs --allow-http', async () => {
  for (const endpoint of ['10.0.0.1:1', 'http://node-1.test', '127.0.0.1.test:1', 'localhost.test:1', '[fd00::1]:1']) {
    await expect(parse({ endpoints: ['localhost:1', endpoint] })).rejects.toThrow(/endpoint 2 .* --allow-http/)
    expect((await parse({ endpoints: [endpoint], 'allow-http': true })).endpoints).toHaveLength(1)
  }
  const safe = ['https://node-1.test/admin', 'http://[::1]:1', 'http://127.0.0.2:1']
  expect((await parse({ endpoints: safe })).endpoints).toEqual(safe)
})

it.each(['127.0.0.1:9001,9002', '127.0.0.1: 9001', 'localhost', 'localhost/admin:1', '[::1]', ':9001'])(
  'the endpoints %j are refused, because one without a scheme needs a host and a port',
  async (list) => {
    for (const allowsHttp of [false, true]) {
      await expect(parse({ endpoints: [list], 'allow-http': allowsHttp })).rejects.toThrow('use HOST:PORT')
    }
  },
)

it("a node's error names commands and flags, and leaves the user's values and other code as they are", () => {
  expect(inCommandTerms("addMember: correct that of 'updateMember' with updateMember first; with force it isn't")).toBe(
    "members add: correct that of 'updateMember' with members update first; with --force it isn't",
  )
  expect(inCommandTerms('see status().configuration, or ask again')).toBe('see members list, or ask again')
  const untouched = 'it is at updateMember:7000, or call node.addMember'
  expect(inCommandTerms(untouched)).toBe(untouched)
})

it('a wrong endpoint, duration or authority is refused with what to give instead', async () => {
  for (const endpoint of ['ftp://localhost', 'localhost:port', 'a=127.0.0.1:1', '::1:9001']) {
    await expect(parse({ endpoints: [endpoint], 'allow-http': true }), endpoint).rejects.toThrow('use HOST:PORT')
  }
  await expect(parse({ endpoints: [' , '] })).rejects.toThrow('give --endpoints')
  await expect(parse({ 'tls-ca': tokenFile() })).rejects.toThrow('holds no certificate')
  for (const timeout of ['0', '', 'soon', '1.2.3s', '25h']) await expect(parse({ timeout })).rejects.toThrow('such as')
  const durations = await Promise.all(['250ms', '3', '1.5s', '2m'].map((timeout) => parse({ timeout })))
  expect(durations.map(({ timeoutMs }) => timeoutMs)).toEqual([250, 3_000, 1_500, 120_000])
})

it.each(OTHER_ENCODINGS)('a file of --tls-ca in %s is refused with how to save it', async (_, save) => {
  const file = join(tempDirectory('connection-'), 'ca.crt')
  writeFileSync(file, save('-----BEGIN CERTIFICATE-----'))
  await expect(parse({ 'tls-ca': file })).rejects.toThrow(`'${file}', is not PEM in UTF-8`)
  await expect(parse({ 'tls-ca': file })).rejects.toThrow(HOW_TO_SAVE)
})

it('the flags of the commands for running nodes may come before the command', () => {
  for (const flag of ['--allow-http', '--compact', '--force', '--learner']) {
    expect(commandFirst([flag, 'backup', 'status'])).toEqual(['backup', flag, 'status'])
  }
})
