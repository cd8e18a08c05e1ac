// Comments and placeholders in password files: which lines log in, sign requests and are refused.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { signingKeyOf } from '../../src/access/signing-key.js'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { textLogger } from '../../src/log/text-logger.js'
import { checkConfig } from '../../src/server/check-config.js'
import { credentialsOf } from '../../src/tools/credentials.js'
import { HOW_TO_SAVE, OTHER_ENCODINGS } from '../../../../test/support/encodings.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { accessOf } from './access.js'

const COMMENT = '# Generated file, do not edit'

function fileWith(content: string | Uint8Array): string {
  const file = join(tempDirectory(), 'passwords')
  writeFileSync(file, content, { mode: 0o600 })
  return file
}

async function open(content: string) {
  const file = fileWith(content)
  const warnings: string[] = []
  const access = await accessOf(
    { passwordFile: file },
    textLogger({ level: 'warn', write: (line) => warnings.push(line) }),
  )
  return { file, access, warnings }
}

const atlasctlLogin = (file: string) => credentialsOf({ user: 'default', password: { file }, ca: null })

it.each([`${COMMENT}\nhunter2`, `\uFEFF\r\n${COMMENT}\r\nhunter2\r\n`])(
  'the comment in %j is refused as a password, and skipped by atlasctl',
  async (content) => {
    const { file, access, warnings } = await open(content)
    expect(warnings).toEqual([])
    for (const name of [null, 'default']) {
      expect(access.logIn({ address: '::1', name, password: Buffer.from(COMMENT) })).toMatchObject({ refused: 'wrong' })
      expect(access.check(name, Buffer.from('hunter2'))).not.toBeNull()
    }
    expect(await atlasctlLogin(file)).toMatchObject({ password: 'hunter2' })
  },
)

it.each([`${COMMENT}\n# second\nhunter2`, `hunter2\n${COMMENT}`, `${COMMENT} \nhunter2`])(
  'with the file %j, a node signs with the password, and verifies no request that is signed with a comment',
  { tags: 'slow' },
  async (content) => {
    const { access, warnings } = await open(content)
    expect(warnings).toEqual([])
    const verifies = async (line: string): Promise<boolean> => {
      const key = await signingKeyOf(line)
      const request = { address: '::1', name: 'default', signature: line }
      return 'key' in (await access.authenticateSignature(request, (known) => known.equals(key)))
    }
    expect((await access.ownKey())?.key).toEqual(await signingKeyOf('hunter2'))
    expect(await verifies('hunter2')).toBe(true)
    expect(await verifies(COMMENT)).toBe(false)
    expect(await access.keysOf('default')).toHaveLength(1)
  },
)

it.each([
  ['# hunter2', 'has only comments'],
  ['#hunter2', 'has only comments'],
  ['other\n${hunter2}', 'has an unfilled placeholder in line 2'],
])('the server and atlasctl refuse the password file %j, without quoting it', async (content, problem) => {
  const passwordFile = fileWith(content)
  for (const read of [() => accessOf({ passwordFile }), () => atlasctlLogin(passwordFile)]) {
    const message = await read().then(() => 'accepted', String)
    expect(message).toContain(`${JSON.stringify(passwordFile)} ${problem}`)
    expect(message).not.toContain('hunter2')
  }
})

it('a password that was disabled with a # no longer logs in', async () => {
  const { file, access } = await open('#leaked\nhunter2')
  for (const password of ['#leaked', 'leaked']) expect(access.check(null, Buffer.from(password))).toBeNull()
  expect(await atlasctlLogin(file)).toMatchObject({ password: 'hunter2' })
})

it.each([
  ['# rotated', 'a comment'],
  ['$ANN_PASSWORD', 'an unfilled placeholder'],
])("a user's password %j is refused as %s", async (password, mistake) => {
  const usersFile = fileWith(`ann admin ${password}`)
  await expect(accessOf({ usersFile })).rejects.toThrow(new RegExp(`line 1 of --users-file .* is ${mistake}`))
})

it('a users file can give a password that begins with #, or have only comments', async () => {
  const named = await accessOf({ usersFile: fileWith('default admin #hunter2') })
  expect(named.check(null, Buffer.from('#hunter2'))).not.toBeNull()
  const commented = await accessOf({ password: '#hunter2', usersFile: fileWith(COMMENT) })
  expect(commented.check(null, Buffer.from('#hunter2'))).not.toBeNull()
})

it.each([
  ['--requirepass-file', '', 'hunter2 # rotated in May'],
  ['--users-file', 'ann admin ', 'hunter2 # rotated in May'],
  ['--users-file', 'ann admin ', 'hunter2\u00a0#rotated'],
])(
  'in %s, a line that starts with %j and ends with %j keeps its # in the password, and the server and --check-config warn without quoting it',
  async (flag, start, password) => {
    const file = fileWith(`other admin secret\n${start}${password}`)
    const options = resolveAtlasOptions([`${flag}=${file}`, '--check-config'], {}) as AtlasOptions
    const warnings: string[] = []
    const logger = textLogger({ level: 'warn', write: (line) => warnings.push(line) })
    const access = await accessOf(options.passwords, logger)
    expect(access.check(null, Buffer.from(password))).not.toBeNull()
    expect(warnings).toHaveLength(1)
    for (const text of [warnings.join(), await checkConfig(options)]) {
      expect(text).toMatch(new RegExp(`line 2 of ${flag} .* has a # after a space, .* part of the password`))
      expect(text).not.toMatch(/hunter2|rotated/)
    }
  },
)

it('a comment after the password in an environment file gets a warning too', async () => {
  const environment = { ATLAS_REQUIREPASS: 'hunter2 # rotated' }
  const options = resolveAtlasOptions(['--check-config'], environment) as AtlasOptions
  expect(await checkConfig(options)).toContain('--requirepass has a # after a space')
})

it('a # inside a password, or in a line that is a comment, gets no warning', async () => {
  const usersFile = fileWith('# users # and rights\nann admin hunter#2')
  const flags = [
    `--users-file=${usersFile}`,
    `--requirepass-file=${fileWith('secret#\n# old # new')}`,
    '--check-config',
  ]
  expect(await checkConfig(resolveAtlasOptions(flags, {}) as AtlasOptions)).toBe('The settings are valid.\n')
})

it('a # and a no-break space start a comment too', async () => {
  expect(await atlasctlLogin(fileWith('#\u00a0pasted\nhunter2'))).toMatchObject({ password: 'hunter2' })
})

it('the server and atlasctl both refuse a password file with indentation', async () => {
  const passwordFile = fileWith(`  ${COMMENT}\n  hunter2`)
  const message = /line 2 of .*passwords.* begins or ends with a space/
  await expect(accessOf({ passwordFile })).rejects.toThrow(message)
  await expect(atlasctlLogin(passwordFile)).rejects.toThrow(message)
})

it.each(OTHER_ENCODINGS)('a password, users or CA file in %s is refused with how to save it', async (_, save) => {
  const file = fileWith(save('ann admin hunter2'))
  const readers = [
    () => accessOf({ passwordFile: file }),
    () => accessOf({ usersFile: file }),
    () => atlasctlLogin(file),
    () => credentialsOf({ user: 'default', password: null, ca: file }),
  ]
  for (const read of readers) {
    await expect(read()).rejects.toThrow(JSON.stringify(file))
    await expect(read()).rejects.toThrow(HOW_TO_SAVE)
  }
})

it.each(OTHER_ENCODINGS)('a reload that finds %s keeps the previous passwords, and logs why', async (_, save) => {
  const { file, access, warnings } = await open('hunter2')
  writeFileSync(file, save('another'))
  await access.reload()
  expect(access.check(null, Buffer.from('hunter2'))).not.toBeNull()
  expect(warnings).toEqual([expect.stringMatching(/Keeping the previous passwords: .*is not UTF-8 text/)])
})

it('a bare # above the password is a comment, and grants nothing', { tags: 'slow' }, async () => {
  const { file, access, warnings } = await open('#\n# Ansible managed\n#\nhunter2')
  expect(access.check(null, Buffer.from('#'))).toBeNull()
  expect(await atlasctlLogin(file)).toMatchObject({ password: 'hunter2' })
  expect(warnings).toEqual([])
  const keys = await access.keysOf('default')
  expect(keys.map(({ key }) => key)).toEqual([await signingKeyOf('hunter2')])
})

it('a reload that finds only comments left keeps the previous passwords, and logs why once', async () => {
  const { file, access, warnings } = await open('hunter2')
  writeFileSync(file, `#\n${COMMENT}\n`)
  await access.reload()
  await access.reload()
  expect(access.check(null, Buffer.from(COMMENT))).toBeNull()
  expect(access.check(null, Buffer.from('hunter2'))).not.toBeNull()
  expect(warnings).toEqual([expect.stringMatching(/Keeping the previous passwords: .*only comments/)])
})
