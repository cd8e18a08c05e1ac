// Authentication: passwords and users from flags and files, reloading at runtime, and throttling after wrong passwords.
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, it } from 'vitest'
import type { Access } from '../../src/access/access.js'
import { LoginThrottle } from '../../src/access/login-throttle.js'
import { textLogger } from '../../src/log/text-logger.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { accessOf } from './access.js'

let directory: string
let lines: string[]
const logger = textLogger({ write: (line) => lines.push(line) })

beforeEach(() => {
  directory = tempDirectory('atlas-access-')
  lines = []
})

function file(content: string | Uint8Array, mode = 0o600): string {
  const path = join(directory, 'secrets')
  writeFileSync(path, content)
  chmodSync(path, mode)
  return path
}

const who = (access: Access, name: string | null, password: string): string | null => {
  const identity = access.check(name, Buffer.from(password))
  return identity === null ? null : `${identity.name} ${identity.right}`
}

describe('passwords', () => {
  it('unauthenticated clients have admin rights only when no password is configured', async () => {
    expect((await accessOf({})).guest).toEqual({ name: 'default', right: 'admin' })
    expect((await accessOf({ password: 'a' })).guest).toBeNull()
  })

  it('every line of a password file is accepted, ignoring a BOM, CRLF and blank lines', async () => {
    const access = await accessOf({ passwordFile: file('\ufeffnew one\r\n\r\nöld\r\n') })
    expect(who(access, 'default', 'new one')).toBe('default admin')
    expect(who(access, null, 'öld')).toBe('default admin')
    for (const wrong of ['', 'new', 'new one\r', '\ufeffnew one', 'New one']) {
      expect(who(access, null, wrong)).toBeNull()
    }
    expect(who(access, 'ann', 'new one')).toBeNull()
  })

  it('each user listed in the --users-file can log in with their password and gets the listed permission level', async () => {
    const usersFile = file('# who\nann read a b\nbob\twrite  b#\nops admin c\nops admin d')
    const access = await accessOf({ password: 'root', usersFile })
    expect(who(access, 'ann', 'a b')).toBe('ann read')
    expect(who(access, null, 'b#')).toBe('bob write')
    expect(who(access, 'ops', 'c')).toBe('ops admin')
    expect(who(access, 'ops', 'd')).toBe('ops admin')
    expect(who(access, 'ann', 'b#')).toBeNull()
    expect(who(access, 'default', 'root')).toBe('default admin')
  })

  it.each([
    ['', 'is empty'],
    ['\r\n \n', 'is empty'],
    [Uint8Array.of(0xff, 0xfe, 0x61, 0), 'is not UTF-8 text'],
    ['ann read\n', 'line 1 of --users-file '],
    ['ann secret read\n', 'is not "name right password"'],
    ['ann admin secret \n', 'begins or ends with a space'],
    ['a:n admin secret\n', 'colon'],
    ['ann read secret\n', 'has no user with the admin right'],
    ['ann admin secret\nann read other\n', 'a different right'],
    ['ann admin secret\nbob read secret\n', 'the password of another user'],
    ['x'.repeat(300_000), 'is larger than'],
  ])('the invalid users file %j is rejected without revealing a password', async (content, says) => {
    const error: unknown = await accessOf({ usersFile: file(content) }).catch((reason: unknown) => reason)
    expect(String(error)).toContain(says)
    expect(String(error)).not.toContain('secret ')
    expect(String(error)).not.toContain(' secret')
  })

  it('a world-readable password file causes a warning, and an unreadable one an error', async () => {
    await accessOf({ passwordFile: file('a', 0o644) }, logger)
    if (has('unixModes')) expect(lines.join('')).toContain('can be read by everybody on this machine: chmod 600')
    await expect(accessOf({ passwordFile: join(directory, 'none') })).rejects.toThrow('there is no such file')
    await expect(accessOf({ passwordFile: directory })).rejects.toThrow(`cannot read --requirepass-file`)
  })

  // Atlas KV promise: changed password file
  it('reloading the password file applies changes, ignores an empty file, and revokes logins made with a removed password', async () => {
    const access = await accessOf({ passwordFile: file('old\n') }, logger)
    const old = access.check(null, Buffer.from('old'))
    if (old === null) throw new Error('not accepted')
    let changes = 0
    access.onChange(() => (changes += 1))
    file('new\nold\n')
    await access.reload()
    expect([who(access, null, 'new'), access.accepts(old), changes]).toEqual(['default admin', true, 1])
    file('')
    await access.reload()
    await access.reload()
    expect([who(access, null, 'new'), access.accepts(old), changes]).toEqual(['default admin', true, 1])
    expect(lines.filter((line) => line.includes('Keeping the previous passwords'))).toHaveLength(1)
    file('new\n')
    await access.reload()
    expect([who(access, null, 'old'), access.accepts(old), changes]).toEqual([null, false, 2])
    expect(lines.join('')).not.toMatch(/\b(new|old)\b/)
  })

  it('nodes derive the same request-signing key from the same password, and different keys from different passwords', {
    tags: 'slow',
  }, async () => {
    const one = await accessOf({ password: 'a' })
    const two = await accessOf({ passwordFile: file('b\na\n') })
    const own = await one.ownKey()
    const keys = await two.keysOf('default')
    expect(keys.map(({ key }) => key.equals(own?.key ?? Buffer.alloc(0)))).toEqual([false, true])
    expect(own?.identity.name).toBe('default')
    expect(await two.keysOf('ann')).toEqual([])
    expect(await (await accessOf({})).ownKey()).toBeNull()
  })
})

describe('wrong passwords', () => {
  const digest = (text: string) => Buffer.from(text)

  // Atlas KV promise: password guessing
  it('an address is throttled after 16 distinct wrong passwords, and repeats of one password count once', async () => {
    const guesses = new LoginThrottle(0)
    const over: Promise<void>[] = []
    for (let i = 0; i < 16; i++) {
      expect(guesses.isThrottled('10.0.0.1')).toBe(false)
      for (let again = 0; again < 20; again++) over.push(guesses.recordFailure('10.0.0.1', digest(`${i}`)))
    }
    expect(guesses.isThrottled('10.0.0.1')).toBe(true)
    expect(guesses.isThrottled('::ffff:10.0.0.1')).toBe(true)
    expect(guesses.isThrottled('10.0.0.2')).toBe(false)
    await Promise.all(over)
    expect(guesses.isThrottled('10.0.0.1')).toBe(false)
  })

  // Atlas KV promise: password guessing
  it('an IP address throttled for failed logins can still log in with a password that previously worked from that address', async () => {
    const access = await accessOf({ password: 'right' })
    const show = (address: string, password: string) =>
      access.logIn({ address, name: null, password: Buffer.from(password) })
    expect(show('10.0.0.1', 'right')).toMatchObject({ name: 'default' })
    for (const address of ['10.0.0.1', '10.0.0.2']) for (let i = 0; i < 16; i++) show(address, `wrong-${i}`)
    expect(show('10.0.0.1', 'right')).toMatchObject({ name: 'default' })
    expect(show('10.0.0.1', 'wrong')).toEqual({ refused: 'crowded', delay: null })
    expect(show('10.0.0.2', 'right')).toEqual({ refused: 'crowded', delay: null })
    expect(show('10.0.0.3', 'right')).toMatchObject({ name: 'default' })
  })

  it('failed logins from the same IPv6 /64 network count towards one throttling limit', () => {
    const guesses = new LoginThrottle(0)
    for (let i = 0; i < 16; i++) void guesses.recordFailure(`2001:db8::${i}`, digest(`${i}`))
    expect(guesses.isThrottled('2001:db8:0:0:ffff::1')).toBe(true)
    expect(guesses.isThrottled('2001:db8:0:1::1')).toBe(false)
    expect(guesses.isThrottled('::1')).toBe(false)
  })

  // Atlas KV promise: passwords stay hidden
  it('wrong passwords are logged once, without the user name or password', async () => {
    const access = await accessOf({ password: 'right' }, logger)
    for (const name of ['hunter2', 'default']) {
      const answer = access.logIn({ address: '10.0.0.1', name, password: Buffer.from('hunter3') })
      expect(answer).toMatchObject({ refused: 'wrong' })
    }
    expect(access.wrongPasswords).toBe(2)
    expect(lines).toHaveLength(1)
    expect(lines[0]).toMatch(/\[WARN\] raft: Wrong password address=10\.0\.0\.1 count=1\n$/)
  })
})
