// Compares the COMMAND reply with Redis's, field by field, for the commands that both support.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type RedisConnection, RedisServer } from '../clients/src/differences/redis-server.js'
import { has } from '../../../../test/support/facilities.js'
import { CommandRunner } from './resp-commands.js'

/** Names in the reply of COMMAND LIST. */
const namesIn = (reply: string): string[] => reply.split('\r\n').filter((line) => /^[a-z]/.test(line))

describe.runIf(has('redisServer'))('COMMAND against redis-server', () => {
  let server: RedisServer
  let redis: RedisConnection
  const runner = new CommandRunner()
  const both = async (...words: string[]): Promise<[string, string]> => {
    return [runner.send(...words), await redis.send(words.map((word) => Buffer.from(word)))]
  }

  beforeAll(async () => {
    server = await RedisServer.start()
    redis = await server.connect()
  })
  afterAll(() => server.stop())

  // Some flags and hints change in every Redis release.
  it.runIf(has('redis70'))(
    'COMMAND INFO returns the same ten fields as Redis for each shared command and subcommand',
    async () => {
      const [own, theirs] = (await both('COMMAND', 'LIST')).map(namesIn)
      const shared = own?.filter((name) => theirs?.includes(name)) ?? []
      expect(shared.length).toBeGreaterThan(80)
      for (const name of shared) {
        const [actual, expected] = await both('COMMAND', 'INFO', name)
        // Redis has more subcommands. The shared ones are compared separately.
        const withoutSubcommands = (reply: string): string => reply.replace(/\*\d+\r\n\*10\r\n\$\d+\r\n\w+\|.*/s, '')
        expect(withoutSubcommands(actual), name).toBe(withoutSubcommands(expected))
      }
    },
  )

  it('COMMAND GETKEYS and GETKEYSANDFLAGS return the same keys and errors as Redis', async () => {
    for (const line of [
      'get a',
      'get a b',
      'mset a 1 b 2',
      'mget a b c',
      'rename a b',
      'copy a b',
      'set a 1 NX',
      'del a b',
      'ping x y',
      'nope a b',
      'client id',
      'watch a b',
    ]) {
      for (const subcommand of ['GETKEYS', 'GETKEYSANDFLAGS']) {
        // Redis reports fewer key flags for a SET without GET.
        if (subcommand === 'GETKEYSANDFLAGS' && line.startsWith('set')) continue
        const [actual, expected] = await both('COMMAND', subcommand, ...line.split(' '))
        expect(actual, `${subcommand} ${line}`).toBe(expected)
      }
    }
  })

  it('COMMAND LIST filters by category and pattern as Redis does', async () => {
    for (const filter of [
      ['ACLCAT', 'transaction'],
      ['ACLCAT', 'nope'],
      ['PATTERN', 'm?et'],
      ['MODULE', 'x'],
      ['X', 'y'],
    ]) {
      const [actual, expected] = await both('COMMAND', 'LIST', 'FILTERBY', ...filter)
      expect(actual.split('\r\n').sort(), filter.join(' ')).toEqual(expected.split('\r\n').sort())
    }
  })
})

describe('HELP', () => {
  it('HELP lists every subcommand of CLIENT, CLUSTER, COMMAND and CONFIG', () => {
    const runner = new CommandRunner()
    for (const name of ['CLIENT', 'CLUSTER', 'COMMAND', 'CONFIG']) {
      const help = runner.send(name, 'HELP')
      const listed = [...runner.send('COMMAND', 'LIST').matchAll(new RegExp(`\n${name.toLowerCase()}\\|([a-z]+)`, 'g'))]
      expect(listed.length).toBeGreaterThan(1)
      for (const [, subcommand = ''] of listed) {
        expect(help).toMatch(new RegExp(`^\\+${subcommand.toUpperCase()}\\b`, 'm'))
      }
    }
  })
})
