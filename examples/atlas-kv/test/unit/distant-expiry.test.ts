// Expiries beyond the range of the log, which programs use to mean "never".
import { describe, expect, it } from 'vitest'
import { RedisServer } from '../clients/src/differences/redis-server.js'
import { has } from '../../../../test/support/facilities.js'
import { CommandRunner } from './resp-commands.js'

const LIMIT_MS = 2 ** 51
const DISTANT = String(Number.MAX_SAFE_INTEGER)
/** Each command that takes an expiry, with `?` for the amount. */
const COMMANDS = [
  ...['EX', 'PX', 'EXAT', 'PXAT'].flatMap((option) => [`SET k v ${option} ?`, `GETEX k ${option} ?`]),
  ...['SETEX', 'PSETEX'].map((name) => `${name} k ? v`),
  ...['EXPIRE', 'PEXPIRE', 'EXPIREAT', 'PEXPIREAT'].map((name) => `${name} k ?`),
]
const wordsOf = (command: string, amount: number | bigint | string): string[] =>
  command.replace('?', String(amount)).split(' ')

function runnerWithKey(): CommandRunner {
  const runner = new CommandRunner()
  runner.send('SET', 'k', 'v')
  return runner
}

describe('a distant expiry', () => {
  it.each(COMMANDS)('%s with Number.MAX_SAFE_INTEGER sets the most distant expiry that the log takes', (command) => {
    const runner = runnerWithKey()
    expect(runner.send(...wordsOf(command, DISTANT))).not.toMatch(/^-/)
    const expireAt = command.includes('AT') ? LIMIT_MS : runner.timestamp + LIMIT_MS
    expect(runner.send('PEXPIRETIME', 'k')).toBe(`:${expireAt}\r\n`)
  })

  it.each(COMMANDS)(
    '%s with Number.MAX_SAFE_INTEGER is an error in a script, so that stored entries replay with the same result',
    (command) => {
      const runner = runnerWithKey()
      const words = wordsOf(command, DISTANT)
      expect(runner.send('EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...words)).toBe(
        `-ERR invalid expire time in '${words[0]?.toLowerCase()}' command\r\n`,
      )
      expect(runner.send('TTL', 'k')).toBe(':-1\r\n')
    },
  )

  it.each([
    [LIMIT_MS - 1, LIMIT_MS - 1, ':1\r\n'],
    [LIMIT_MS, LIMIT_MS, ':1\r\n'],
    [LIMIT_MS + 1, LIMIT_MS, "-ERR invalid expire time in 'pexpireat' command\r\n"],
  ])('PEXPIREAT %i from a client stores %i, and from a script returns %j', (amount, stored, inScript) => {
    const runner = runnerWithKey()
    runner.send('PEXPIREAT', 'k', String(amount))
    expect(runner.send('PEXPIRETIME', 'k')).toBe(`:${stored}\r\n`)
    expect(runner.send('EVAL', "return redis.pcall('pexpireat', 'k', ARGV[1])", '0', String(amount))).toBe(inScript)
  })

  it('a distant expiry is accepted in a transaction', () => {
    const runner = new CommandRunner()
    runner.send('MULTI')
    runner.send('SET', 'k', 'v', 'PX', DISTANT)
    expect(runner.send('EXEC')).toBe('*1\r\n+OK\r\n')
  })

  it.runIf(has('redisServer'))('Atlas KV accepts and refuses the same extreme expiries as redis-server', async () => {
    const max = 2n ** 63n - 1n
    const amounts = [BigInt(DISTANT), 2n ** 62n, max / 1000n, max / 1000n + 1n, max].flatMap((each) => [each, -each])
    const server = await RedisServer.start()
    try {
      const redis = await server.connect()
      const runner = new CommandRunner()
      for (const words of COMMANDS.flatMap((command) => amounts.map((amount) => wordsOf(command, amount)))) {
        for (const step of [['SET', 'k', 'v'], words, ['EXISTS', 'k']]) {
          const args = step.map((word) => Buffer.from(word))
          expect(runner.run(args), words.join(' ')).toBe(await redis.send(args))
        }
      }
    } finally {
      await server.stop()
    }
  })
})
