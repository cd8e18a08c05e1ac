// A script runs by the rules of the version in force at its log position, and one that runs outside the log sees the current time.
import { afterEach, describe, expect, it, vi } from 'vitest'
import { ReplyWriter } from '../../src/resp/reply-writer.js'
import { writeResult } from '../../src/resp/step.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { kvResultCodec } from '../../src/state-machine/result-codec.js'
import { applied, entriesOf, script } from './commands.js'
import { CommandRunner } from './resp-commands.js'

const NAME = "string.format('at:%d', 1700000000000)"
const at = (index: number, version: number) => ({ index, version, term: 1, timestamp: 5_000 })

afterEach(() => vi.useRealTimers())

describe('a script in the log', () => {
  it('a Lua script applied before state machine version 4 keeps the old integer formatting, even after newer scripts ran', () => {
    const machine = new KvStateMachine()
    const command = script(`return redis.call('incr', ${NAME})`)
    expect([3, 4, 4].map((version, i) => machine.apply(command, at(i + 1, version)))).toEqual([1, 1, 2])
    const replayed = new KvStateMachine()
    void replayed.apply(command, at(1, 3))
    expect(entriesOf(replayed).map(([key]) => key)).toEqual(['at:-2147483648'])
    expect(machine.state.get('at:1700000000000')).not.toBeNull()
  })

  it.each([
    ["return {tonumber('18bcfe56800', 16), #('hello'):sub(2, 2^31)}", [4294967295, 0]],
    ['return {{double = 1.5}, {map = {a = 1}}}', [[], []]],
    ['return type(cjson.encode_sparse_array) == "nil"', 1],
  ])('at state machine version 3, a Lua script returns the same result as in the older release: %s', (text, answer) => {
    expect(new KvStateMachine().apply(script(text), at(1, 3))).toEqual(answer)
  })

  it('cjson settings changed by one script are reset for the next', () => {
    const machine = new KvStateMachine()
    const command = script(
      'local before = cjson.encode_number_precision() cjson.encode_number_precision(3) return before',
    )
    expect([1, 2].map((index) => machine.apply(command, at(index, 4)))).toEqual([14, 14])
  })

  it.each([0, 27, 28, 40])(
    'a Lua script result with maps nested %i deep gives the same RESP reply whether it is sent directly or stored in the result cache first',
    (depth) => {
      const text = `local t = {{double = 0.5}, {set = {[2^60] = 1}}} for i = 1, ${depth} do t = {map = {k = t}} end return t`
      const command = { type: 'transaction' as const, watched: [], commands: [script(text)] }
      const result = applied(new KvStateMachine().apply(command, at(1, 4)))
      const [direct, stored] = [result, kvResultCodec.decode(kvResultCodec.encode(result))].map((each) => {
        const writer = new ReplyWriter()
        writer.protocol = 3
        writeResult(writer, each, 'eval')
        return writer.take()
      })
      expect(stored).toBe(direct)
      expect(stored).toContain(depth < 28 ? ',0.5\r\n~1\r\n:1152921504606846976' : 'reached lua stack limit')
    },
  )

  it("values inside a map count towards a transaction's reply size limit", async () => {
    const large = script("local s = string.rep(string.rep('x', 1e3), 1e3) return {map = {s, s, s, s}}")
    const command = { type: 'transaction' as const, watched: [], commands: [large, large, large] }
    const results = (await new KvStateMachine().apply(command, at(1, 4))) as readonly unknown[]
    expect(results[2]).toEqual({ failure: 'answersTooLong' })
  })
})

describe('EVAL_RO', () => {
  it.each([3, 4])(
    'EVAL_RO and EVAL format a large number in a key name identically at state machine version %i',
    (version) => {
      const runner = new CommandRunner()
      runner.dataVersion.inForce = version
      runner.send('EVAL', `redis.call('set', ${NAME}, 'v')`, '0')
      expect(runner.send('EVAL_RO', `return redis.call('get', ${NAME})`, '0')).toBe('$1\r\nv\r\n')
    },
  )

  it('EVAL_RO sees time advance without any write', () => {
    const runner = new CommandRunner()
    runner.send('SET', 'k', 'v', 'PX', '10000')
    runner.timestamp += 4_000
    vi.useFakeTimers({ now: 1_700_000_000_250, toFake: ['Date'] })
    const ask = (text: string): string => runner.send('EVAL_RO', text, '0')
    expect(ask("return redis.call('pttl', 'k')")).toBe(':6000\r\n')
    expect(ask("return redis.call('time')")).toBe(runner.send('TIME'))
    const drawn = ask('return math.random(1e9)')
    vi.setSystemTime(1_700_000_000_251)
    expect(ask('return math.random(1e9)')).not.toBe(drawn)
  })
})
