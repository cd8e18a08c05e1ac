// Compares authentication results and messages with a real redis-server that has the same password and users.
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { has } from '../../../../test/support/facilities.js'
import { accessOf, accessOfUsers } from './access.js'
import { asRedis70Reply, RedisServer } from '../clients/src/differences/redis-server.js'
import { CommandRunner } from './resp-commands.js'
import { bySize } from '../../../../test/support/test-size.js'

const READER = ['--user', 'ann', 'on', '>a', '~*', '+@read', '+@connection', '-@dangerous']

const login = fc.constantFrom(
  'AUTH secret',
  'AUTH wrong',
  'AUTH default secret',
  'AUTH default wrong',
  'auth ann a',
  'AUTH ann secret',
  'AUTH nobody a',
  'AUTH',
  'AUTH a b c',
  'RESET',
  'RESET now',
  'HELLO',
  'HELLO 2',
  'HELLO 9',
  'HELLO x AUTH default secret',
  'HELLO 2 AUTH ann a SETNAME ann',
  'HELLO 2 AUTH default wrong',
  'HELLO 2 AUTH default',
  'HELLO 2 NOPE',
)
const command = fc.constantFrom(
  'GET k',
  'GET',
  'SET k v',
  'SET k',
  'DEL k',
  'PING',
  'ECHO a',
  'SELECT 0',
  'NOPE',
  'FLUSHALL',
  'CONFIG GET save',
  'CLIENT GETNAME',
  'CLIENT LIST x',
  'BGSAVE x',
  'DBSIZE',
)

describe.runIf(has('redisServer')).each([
  {
    title: 'with a password and a user',
    settings: ['--requirepass', 'secret', ...READER],
    access: () => accessOfUsers('ann read a'),
  },
  { title: 'without any password', settings: [], access: () => accessOf({}) },
])('comparison with redis-server $title', ({ settings, access }) => {
  let server: RedisServer
  beforeAll(async () => {
    server = await RedisServer.start(...settings)
  })
  afterAll(() => server.stop())

  it('random sequences of logins and commands get byte-identical replies from Atlas KV and Redis', async () => {
    const own = await access()
    await fc.assert(
      fc.property(fc.array(fc.oneof(login, command), { minLength: 1, maxLength: 20 }), async (lines) => {
        const runner = new CommandRunner(undefined, undefined, own)
        const redis = await server.connect()
        for (const line of ['AUTH default secret', 'FLUSHALL', 'RESET', ...lines]) {
          const words = line.split(' ')
          const expected = asRedis70Reply(await redis.send(words.map((word) => Buffer.from(word))))
          const actual = await runner.ask(...words)
          // The HELLO reply contains server-specific versions and ids.
          if (expected.startsWith('*14')) expect(actual.slice(0, 3), lines.join('; ')).toBe('*14')
          else expect(actual, `${lines.join('; ')}: ${line}`).toBe(expected)
        }
        redis.socket.destroy()
      }),
      { numRuns: bySize({ quick: 40, full: 200 }) },
    )
  })
})
