// AUTH, HELLO and RESET over a socket, and what each right allows. The messages are identical to Redis's.
import { writeFileSync } from 'node:fs'
import { once } from 'node:events'
import { createConnection, type Socket } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { Access } from '../../src/access/access.js'
import { SILENT_MS } from '../../src/resp/limits.js'
import { RespParser, UNAUTHENTICATED_LIMITS } from '../../src/resp/parser.js'
import type { RespServer, RespServerOptions } from '../../src/resp/resp-server.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { accessOf, accessOfUsers } from './access.js'
import { CommandRunner } from './resp-commands.js'
import { respServerOf } from './resp-socket.js'
import { SingleNode } from './single-node.js'

const NOAUTH = '-NOAUTH Authentication required.\r\n'
const WRONGPASS = '-WRONGPASS invalid username-password pair or user is disabled.\r\n'
const noPermission = (command: string) => `-NOPERM this user has no permissions to run the '${command}' command\r\n`

const directory = tempDirectory('atlas-login-')

let server: RespServer
let node: SingleNode

async function listen(access: Access, changes: Partial<RespServerOptions> = {}): Promise<void> {
  node = new SingleNode()
  server = respServerOf(node, { access, report: (error) => expect(error).toBeUndefined(), ...changes })
  await server.listen({ host: '127.0.0.1', port: 0 })
  server.serve()
}
afterEach(async () => {
  vi.useRealTimers()
  await server.close()
})

function usersFile(content: string): string {
  const path = join(directory, 'users')
  writeFileSync(path, content)
  return path
}

/** Sends all lines together and half-closes. Resolves with the replies. */
async function exchange(...lines: readonly string[]): Promise<string> {
  const socket = createConnection({ host: '127.0.0.1', port: server.port, allowHalfOpen: true })
  socket.end(lines.map((line) => `${line}\r\n`).join(''))
  let text = ''
  for await (const chunk of socket) text += String(chunk)
  return text
}

describe('a server with passwords', () => {
  beforeEach(async () => listen(await accessOfUsers('ann read a', 'bob write b')))

  // Atlas KV promise: no password
  it('an unauthenticated client can run only AUTH, HELLO, RESET and QUIT', async () => {
    expect(await exchange('PING', 'GET a', 'SET a 1', 'RAFT STATUS', 'INFO', 'BGSAVE', 'COMMAND')).toBe(
      NOAUTH.repeat(7),
    )
    expect(await exchange('HELLO 3')).toMatch(/^-NOAUTH HELLO must be called with the client already authenticated, /)
    expect(await exchange('RESET', 'QUIT')).toBe('+RESET\r\n+OK\r\n')
    expect(node.calls).toEqual([])
  })

  it('AUTH and HELLO AUTH authenticate a client, including for later commands in the same pipeline', async () => {
    expect(await exchange('GET a', 'AUTH secret', 'SET a 1', 'RESET', 'GET a')).toBe(
      `${NOAUTH}+OK\r\n+OK\r\n+RESET\r\n${NOAUTH}`,
    )
    expect(await exchange('AUTH default secret', 'GET a')).toBe('+OK\r\n$1\r\n1\r\n')
    expect(await exchange('HELLO 3 AUTH ann a SETNAME me', 'CLIENT GETNAME', 'GET none')).toMatch(
      /^%7\r\n[^]*\$2\r\nme\r\n_\r\n$/,
    )
  })

  it('a wrong password is rejected, and does not log out an authenticated client', async () => {
    expect(await exchange('AUTH a', 'AUTH ann secret', 'AUTH nobody x', 'HELLO 3 AUTH default x', 'GET a')).toBe(
      WRONGPASS.repeat(4) + NOAUTH,
    )
    expect(await exchange('AUTH ann a', 'AUTH x', 'GET a')).toBe(`+OK\r\n${WRONGPASS}$-1\r\n`)
  })

  // Atlas KV promise: rights
  it('each user can run only the commands allowed by their permission level (read, write or admin)', async () => {
    const reads = ['GET a', 'PING', 'CLIENT ID', 'RAFT CONSISTENCY']
    const read = '$-1\r\n+PONG\r\n:1\r\n$12\r\nlinearizable\r\n'
    expect(await exchange('AUTH ann a', ...reads, 'SET a 1', 'DEL a')).toBe(
      `+OK\r\n${read}${noPermission('set')}${noPermission('del')}`,
    )
    const operator = ['FLUSHALL', 'RAFT REMOVE node-2', 'raft snapshot', 'BGSAVE', 'CONFIG GET port', 'CLIENT LIST']
    expect(await exchange('AUTH bob b', 'SET a 1', ...operator)).toBe(
      `+OK\r\n+OK\r\n${['flushall', 'raft|remove', 'raft|snapshot', 'bgsave', 'config|get', 'client|list'].map(noPermission).join('')}`,
    )
    expect(node.adminCalls).toEqual([])
    expect(await exchange('AUTH secret', 'FLUSHALL', 'RAFT REMOVE node-2')).toBe('+OK\r\n+OK\r\n+OK\r\n')
  })

  it('an oversized command from an unauthenticated client is discarded with an error', async () => {
    const set = (bytes: number) => `*3\r\n$3\r\nSET\r\n$1\r\na\r\n$${bytes}\r\n${'x'.repeat(bytes)}`
    expect(await exchange(set(20_000), 'AUTH bob b', set(20_000))).toBe(`${NOAUTH}+OK\r\n+OK\r\n`)
    expect(await exchange(`*11\r\n${'$1\r\nx\r\n'.repeat(11)}PING`)).toBe(NOAUTH.repeat(2))
    expect(await exchange('*2\r\n$4\r\nECHO\r\n$99999999')).toBe('-ERR Protocol error: invalid bulk length\r\n')
  })

  it("an unauthenticated client's command is limited to 10 arguments of 16 KiB each", () => {
    const keeps = (count: number, bytes: number): boolean => {
      const parser = new RespParser(() => UNAUTHENTICATED_LIMITS)
      parser.push(Buffer.from(`*${count}\r\n${`$${bytes}\r\n${'x'.repeat(bytes)}\r\n`.repeat(count)}`))
      return Array.isArray(parser.next())
    }
    expect([keeps(10, 16_384), keeps(11, 1), keeps(1, 16_385)]).toEqual([true, false, false])
  })

  it('a connection that has not authenticated within a minute is closed', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const sockets = ['PING\r\n', 'AUTH secret\r\n'].map((line) => {
      const socket = createConnection({ host: '127.0.0.1', port: server.port })
      socket.write(line)
      return socket
    })
    for (const socket of sockets) await once(socket, 'data')
    const [stranger, user] = sockets
    const ended = new Promise((resolve) => stranger?.once('close', resolve))
    vi.advanceTimersByTime(60_000)
    await ended
    const answer = new Promise((resolve) => user?.once('data', (chunk: Buffer) => resolve(chunk.toString())))
    user?.write('PING\r\n')
    expect(await answer).toBe('+PONG\r\n')
    user?.destroy()
  })

  // Atlas KV promise: passwords stay hidden
  it('passwords never appear in CLIENT LIST, CONFIG GET or error replies', async () => {
    const text = await exchange(
      'AUHT secret',
      'LOGIN secret',
      'AUTH secret',
      'auht default secret',
      'hello3 auth default secret',
      'HELLO 3 AUTH default my secret',
      'CONFIG GET *',
    )
    expect(text).toMatch(/^-ERR unknown command 'AUHT', with args beginning with: \r\n-ERR .*\r\n\+OK\r\n-ERR /)
    expect(text).not.toContain('secret')
    // A password typed without AUTH must not show up as the client's last command, which others can see.
    const runner = new CommandRunner()
    runner.send('secret')
    expect(runner.session.lastCommand).toBe('')
  })
})

// Atlas KV promise: changed password file
it('a connection is closed when the password it authenticated with is revoked', async () => {
  const access = await accessOf({ usersFile: usersFile('ann admin old\nops admin o\n') })
  await listen(access)
  const [ann, ops] = ['AUTH ann old\r\n', 'AUTH ops o\r\n'].map((line) => {
    const socket = createConnection({ host: '127.0.0.1', port: server.port })
    socket.write(line)
    return socket
  })
  for (const socket of [ann, ops]) await new Promise((resolve) => socket?.once('data', resolve))
  usersFile('ann admin new\nops admin o\n')
  const ended = new Promise((resolve) => ann?.once('close', resolve))
  await access.reload()
  await ended
  const answer = new Promise((resolve) => ops?.once('data', (chunk: Buffer) => resolve(chunk.toString())))
  ops?.write('PING\r\n')
  expect(await answer).toBe('+PONG\r\n')
  ops?.destroy()
})

it('at the connection limit, the server makes room for a new client by disconnecting an unauthenticated client, never a logged-in client', async () => {
  let clock = 0
  await listen(await accessOf({ password: 'secret' }), { maxConnections: 2, now: () => clock })
  const ask = async (line: string): Promise<string> => {
    const socket = createConnection({ host: '127.0.0.1', port: server.port })
    sockets.push(socket)
    socket.write(`${line}\r\n`)
    const [chunk] = (await once(socket, 'data')) as [Buffer]
    return String(chunk)
  }
  const sockets: Socket[] = []
  expect([await ask('AUTH secret'), await ask('PING')]).toEqual(['+OK\r\n', NOAUTH])
  clock = SILENT_MS
  expect(await ask('AUTH secret')).toBe('+OK\r\n')
  clock = 2 * SILENT_MS
  expect(await ask('AUTH secret')).toBe('-ERR max number of clients reached\r\n')
  for (const socket of sockets) socket.destroy()
})

it('a server without passwords replies to AUTH as Redis does', async () => {
  await listen(await accessOf({}))
  expect(await exchange('AUTH x')).toMatch(
    /^-ERR AUTH <password> called without any password configured for the default user\. /,
  )
  expect(await exchange('AUTH default x', 'AUTH ann x', 'SET a 1')).toBe(`+OK\r\n${WRONGPASS}+OK\r\n`)
})
