// Compares every reply with that of a real redis-server, for the commands that both have. If none is installed, the
// test is skipped and says so.
import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ARGUMENTS, arbCommand, arbInTransactions, NOT_COMPARED } from '../clients/src/differences/arguments.js'
import { Comparison } from '../clients/src/differences/compare.js'
import { type RedisConnection, RedisServer } from '../clients/src/differences/redis-server.js'
import { has } from '../../../../test/support/facilities.js'
import { CommandRunner } from './resp-commands.js'
import { bySize } from '../../../../test/support/test-size.js'

describe.runIf(has('redisServer'))('comparison with redis-server', () => {
  let server: RedisServer
  let redis: RedisConnection

  beforeAll(async () => {
    server = await RedisServer.start()
    redis = await server.connect()
  })
  afterAll(() => server.stop())

  it('every command shared with Redis is either compared against a real redis-server in tests, or listed as excluded with a reason', async () => {
    const names = (reply: string): string[] => reply.split('\r\n').filter((line) => /^[a-z_]+$/.test(line))
    const command = ['COMMAND', 'LIST'].map((word) => Buffer.from(word))
    const theirs = new Set(names(await redis.send(command)))
    const shared = names(new CommandRunner().run(command)).filter((name) => theirs.has(name))
    expect(shared.sort()).toEqual([...Object.keys(ARGUMENTS), ...Object.keys(NOT_COMPARED)].sort())
  })

  it.runIf(has('redis70'))('the manual lists each subcommand of CLIENT as supported or as missing', async () => {
    const command = ['COMMAND', 'LIST'].map((word) => Buffer.from(word))
    const theirs = (await redis.send(command)).toUpperCase().match(/(?<=^CLIENT\|)[A-Z-]+/gm) ?? []
    const isMissing = (name: string): boolean => new CommandRunner().send('CLIENT', name).includes('unknown subcommand')
    const page = readFileSync(new URL('../../docs/commands.md', import.meta.url), 'utf8')
    const supported = /CLIENT \((.*?)\)/.exec(page)?.[1]?.split(' ') ?? []
    const missing = /^\| CLIENT (.*?); /m.exec(page)?.[1]?.split(', ') ?? []
    expect(missing.sort()).toEqual(theirs.filter(isMissing).sort())
    expect([...supported, 'HELP']).toEqual(expect.arrayContaining(theirs.filter((name) => !isMissing(name))))
    expect(supported.filter(isMissing)).toEqual([])
  })

  it.each([
    ['sequence of commands', arbCommand],
    ['transaction', arbInTransactions],
  ])(
    'Atlas KV and a real redis-server give byte-identical replies to each randomly generated %s',
    async (_what, arbitrary) => {
      let count = 0
      await fc.assert(
        fc.property(fc.array(arbitrary, { minLength: 1, maxLength: 40 }), async (commands) => {
          const runner = new CommandRunner()
          runner.timestamp = Date.now()
          const ask = (args: readonly Buffer[]): string | Promise<string> =>
            args[0]?.toString() === 'RESET' ? '' : runner.run(args)
          const comparison = new Comparison(ask, (args) => redis.send(args))
          await comparison.begin()
          for (const command of commands) {
            const { replies, reason } = await comparison.send(command)
            if (reason === null) expect(replies?.atlas, JSON.stringify(command)).toBe(replies?.redis)
            count += 1
          }
        }),
        { numRuns: bySize({ quick: 60, full: 300 }) },
      )
      expect(count).toBeGreaterThan(bySize({ quick: 200, full: 1_000 }))
    },
  )

  it('KEYS and SCAN match the same keys as Redis for random patterns', async () => {
    const letters = fc.string({
      unit: fc.constantFrom('a', 'b', 'c', '-', '\\', '[', ']', '^', '*', '?'),
      maxLength: 8,
    })
    const sorted = (reply: string): string => reply.split('\r\n').sort().join()
    await fc.assert(
      fc.property(fc.array(letters, { minLength: 1, maxLength: 30 }), fc.array(letters), async (keys, patterns) => {
        const runner = new CommandRunner()
        const both = async (...words: string[]): Promise<[string, string]> => {
          const args = words.map((text) => Buffer.from(text))
          return [runner.run(args), await redis.send(args)]
        }
        await redis.send([Buffer.from('RESET')])
        await redis.send([Buffer.from('FLUSHALL')])
        for (const name of keys) await both('SET', name, 'v')
        for (const pattern of patterns) {
          for (const command of [
            ['KEYS', pattern],
            ['SCAN', '0', 'COUNT', '1000', 'MATCH', pattern],
          ]) {
            const [actual, expected] = await both(...command)
            expect(sorted(actual), JSON.stringify(command)).toBe(sorted(expected))
          }
        }
      }),
      {
        numRuns: bySize({ quick: 20, full: 100 }),
        examples: [
          [
            ['', 'a'],
            ['*', '**', '', 'a**'],
          ],
        ],
      },
    )
  })
})
