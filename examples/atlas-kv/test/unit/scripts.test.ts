// Scripts must run deterministically on all nodes, and must not be able to harm a node.
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { Redis } from 'ioredis'
import { describe, expect, it, vi } from 'vitest'
import type { Edition } from '../../src/lua/edition.js'
import { librariesOf } from '../../src/lua/libraries/libraries.js'
import { LuaMachine, type ScriptOutcome } from '../../src/lua/lua-machine.js'
import { metered } from '../../src/lua/metering.js'
import { PRELUDE } from '../../src/lua/prelude.js'
import { webAssembly } from '../../src/lua/web-assembly.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { DATA_COMMANDS } from '../../src/state-machine/redis/data-commands.js'
import { script, set, textOf } from './commands.js'
import { CommandRunner } from './resp-commands.js'
import { respServerOf } from './resp-socket.js'
import { SingleNode } from './single-node.js'

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')

function outcome(machine: LuaMachine, text: string, edition: Edition = 2): ScriptOutcome {
  const program = machine.load(bytes(text), edition)
  if (typeof program === 'string') throw new Error(program)
  const calls = { seed: 7, call: (args: readonly Buffer[]) => args }
  return machine.run(program, { ...calls, keys: [], values: [], maxAnswerBytes: 2 ** 20 })
}

/** Returns a Lua machine together with its WebAssembly memory. */
function machineWithMemory(): { readonly machine: LuaMachine; readonly memory: { readonly buffer: ArrayBuffer } } {
  const found: { readonly buffer: ArrayBuffer }[] = []
  const { Instance } = webAssembly
  const spy = vi.spyOn(webAssembly, 'Instance').mockImplementation(function (...given) {
    const instance = new Instance(...given)
    if ('memory' in instance.exports) found.push(instance.exports['memory'] as (typeof found)[number])
    return instance
  })
  const machine = new LuaMachine()
  spy.mockRestore()
  if (found[0] === undefined) throw new Error('Lua has no memory')
  return { machine, memory: found[0] }
}

/** Scripts that each leave the memory, the garbage collector or the stack in a different state. */
const SHAPES = [
  "local t = {} for i = 1, 2000 do t[i] = {i, tostring(i)} end return tostring(t) .. collectgarbage('count')",
  "local s = '' for i = 1, 200 do s = s .. i end return {#s, tostring({}), tostring(print)}",
  'local function f(n) if n == 0 then error(tostring({})) end return pcall(f, n - 1) end return {f(50)}',
  'local t = {} for i = 1, 50 do t[{}] = i end local s = 0 for k, v in pairs(t) do s = s * 7 % 1000003 + v end return s',
  'return coroutine.wrap(function() coroutine.yield(tostring(coroutine.running())) end)()',
  "return {math.random(1000), tostring(0/0), tostring(-(0/0)), string.format('%.3f', 2 / 3), redis.call('x', 1.5)}",
  'while true do end',
  "local s = string.rep(string.rep('x', 1024), 1024) local t = {} while true do t[#t + 1] = s .. #t end",
  "local s, t = string.rep('x', 1e5), {} return {pcall(function() while true do t[#t + 1] = s .. #t end end), #t}",
]

describe('the Lua interpreter', () => {
  it("a script's result and step count do not depend on what earlier scripts left in memory", { tags: 'slow' }, () => {
    const { machine, memory } = machineWithMemory()
    const expected = SHAPES.map((shape) => outcome(machine, shape))
    // Fill with lengths, table addresses and garbage, except for the region that is always fully restored.
    for (const garbage of [0x0041_0000, 0x0000_0010, 0xffff_ffff]) {
      for (const [i, shape] of SHAPES.entries()) {
        new Uint32Array(memory.buffer, 64 * 1024).fill(garbage)
        expect(outcome(machine, shape), shape).toEqual(expected[i])
      }
    }
  })

  // Nodes of two releases apply the same log. Changing one of these needs a new state machine version: see lua-module.ts.
  it("the Lua interpreter's code and scripts' step counts match the values recorded for state machine version 3", {
    tags: 'slow',
  }, () => {
    const path = createRequire(import.meta.resolve('../../package.json')).resolve('wasmoon-lua5.1/dist/liblua5.1.wasm')
    const hash = (data: string | Uint8Array): string => createHash('sha256').update(data).digest('hex').slice(0, 16)
    const code = [metered(readFileSync(path), 512), PRELUDE, ...librariesOf(bytes('cjson cmsgpack struct'), 1)].map(
      hash,
    )
    const machine = new LuaMachine()
    expect([...code, ...SHAPES.map((shape) => outcome(machine, shape, 1).steps)]).toEqual([
      '50e89628d71bcd98',
      '66afb330e94d5f69',
      'a682b80f02d26868',
      '2c3addf8043a3ad9',
      '7624c5914ff4842a',
      379652,
      45591,
      12286,
      3093,
      476,
      931,
      5000001,
      4310422,
      5000001,
    ])
  })

  it('the Lua libraries and script results match the hash recorded for state machine version 4', {
    tags: 'slow',
  }, () => {
    const machine = new LuaMachine()
    const more = [
      "return {string.format('%d %#x %s', 2^40, -1, 'a'), tonumber('fffffffff', 16), ('abc'):sub(2, 2^40), ('abc'):find('b')}",
      "return {{double = 0.1}, {map = {a = {set = {b = 1}}}}, {big_number = '1'}, {verbatim_string = {}}}",
    ]
    const outcomes = [...SHAPES, ...more].map((text) => outcome(machine, text, 2))
    const all = JSON.stringify([librariesOf(bytes('cjson cmsgpack struct'), 2), outcomes])
    expect(createHash('sha256').update(all).digest('hex').slice(0, 16)).toBe('d376e55e58bceff2')
  })

  it('the set of Redis commands that Lua scripts can call has not changed since it was recorded for the current state machine version', () => {
    expect([...DATA_COMMANDS.keys()].sort().join(' ')).toBe(
      'append copy dbsize decr decrby del exists expire expireat expiretime flushall flushdb get getdel getex getset incr incrby incrbyfloat keys mget mset msetnx persist pexpire pexpireat pexpiretime psetex pttl rename renamenx scan set setex setnx strlen touch ttl type unlink',
    )
  })

  it("deep recursion in Lua's C code is stopped before the process overflows its stack", { tags: 'slow' }, () => {
    const machine = new LuaMachine()
    for (const item of ['a?', 'a*', 'a-']) {
      const { answer, isStopped } = outcome(
        machine,
        `return string.find(string.rep('a', 1e5), string.rep('${item}', 1e5) .. 'b')`,
      )
      expect(isStopped, item).toBe(true)
      expect(answer).toMatchObject({ error: expect.stringContaining('nested too deep') })
    }
    const nested =
      'local function f() return (string.gsub("x", ".", function() return coroutine.wrap(f)() end)) end return f()'
    expect(outcome(machine, nested).answer).toMatchObject({ error: expect.stringContaining('C stack overflow') })
  })
})

describe('script limits', () => {
  const run = (machine: KvStateMachine, text: string, index: number) =>
    machine.apply({ ...script(text), maxValueBytes: 1_000_000 }, { index, term: 1, timestamp: 5_000, version: 4 })

  it.each([
    ['steps', 'while true do end', /more than 5000000 steps/],
    [
      'steps in C code',
      "return string.find(string.rep('a', 5000), string.rep('.-', 20) .. 'b')",
      /more than 5000000 steps/,
    ],
    [
      'memory',
      "local s = string.rep(string.rep('x', 1024), 1024) local t = {} while true do t[#t + 1] = s .. #t end",
      /too much memory/,
    ],
    ['calls', "while true do redis.call('incr', 'n') end", /more than 5000000 steps/],
    [
      'writes',
      "local s = string.rep(string.rep('x', 1e3), 1e2) for i = 1, 1e6 do redis.call('set', i, s) end",
      /writes more than 16777216 bytes/,
    ],
    [
      'reply size',
      "local s = string.rep('x', 1e6) s = s .. s return s .. s .. s .. s",
      /answer is larger than 7340032 bytes/,
    ],
  ])(
    'a Lua script that exceeds the limit on %s fails, and all of its writes are rolled back',
    async (_what, text, error) => {
      const machine = new KvStateMachine()
      const context = { index: 1, term: 1, timestamp: 5_000, version: 4 }
      await machine.apply(set('kept', 'v', { expiry: { inMs: 100 } }), context)
      await machine.apply(set('n', '1'), context)
      const before = machine.digest()
      const writes = `redis.call('del', 'kept') redis.call('incr', 'n') redis.call('flushall') redis.call('set', 'new', 1)
      redis.call('select', 3) redis.call('set', 'other', 1) redis.call('select', 0) `
      expect(await run(machine, writes + text, 2)).toEqual({ error: expect.stringMatching(error) })
      expect(machine.digest()).toBe(before)
      expect(textOf(machine.state.get('n')?.value)).toBe('1')
      expect(machine.state.nextExpiry()).toBe(5_100)
      expect(machine.state.database(3).size).toBe(0)
      expect(await run(machine, 'return 1', 3)).toBe(1)
    },
  )

  it('a script that loops over expensive commands reaches the step limit quickly', { tags: 'slow' }, async () => {
    const machine = new KvStateMachine()
    const calls = {
      keys: "redis.call('keys', '*')",
      'a long pattern': "redis.call('keys', string.rep('*a', 500))",
      scan: "redis.call('scan', 0)",
      'new tables': "redis.call('set', 'a', 1) redis.call('flushall')",
      'many digits': "redis.call('incrbyfloat', 'n' .. i, '1e4900')",
    }
    const rounds = Object.values(calls).map((call, at) => {
      const text = `local i = 0 while true do i = i + 1 ${call} if i == 2000 then return 'endless' end end`
      return run(machine, text, at + 1)
    })
    for (const [i, what] of Object.keys(calls).entries()) {
      expect(await rounds[i], what).toEqual({ error: expect.stringMatching(/more than 5000000 steps/) })
    }
  })

  it('Lua scripts in one transaction share one execution limit, so many endless scripts cannot stall the cluster', {
    tags: 'slow',
  }, async () => {
    const machine = new KvStateMachine()
    const commands = Array.from({ length: 20 }, () => script('while true do end'))
    const context = { index: 1, term: 1, timestamp: 5_000, version: 4 }
    const results = await machine.apply({ type: 'transaction', watched: [], commands }, context)
    const errors = (results as { error: string }[]).map(({ error }) => error.slice(0, 12))
    expect(errors).toEqual([...Array(10).fill('ERR script s'), ...Array(10).fill('ERR not run:')])
  })

  it('scripts cannot grow the data past the memory limit, including what earlier scripts wrote', async () => {
    const machine = new KvStateMachine()
    const text = "for i = 1, 100 do redis.call('set', ARGV[1] .. i, string.rep('x', 1000)) end"
    const errors: unknown[] = []
    for (const index of [1, 2, 3]) {
      const limits = { maxValueBytes: 10_000, maxDataBytes: 200_000, values: [bytes(`${index}:`)] }
      const context = { index, term: 1, timestamp: 5_000, version: 4 }
      errors.push(await machine.apply({ ...script(text), ...limits }, context))
    }
    expect(errors).toEqual([null, ...Array(2).fill({ error: expect.stringMatching(/^OOM command not allowed/) })])
    expect(machine.state.bytes).toBeLessThan(202_000)
  })

  it('a script cannot store a value larger than the limit for clients', async () => {
    const machine = new KvStateMachine()
    const text = "return redis.call('set', 'a', string.rep('x', 1001))"
    const context = { index: 1, term: 1, timestamp: 5_000, version: 4 }
    expect(await machine.apply({ ...script(text), maxValueBytes: 1_000 }, context)).toEqual({
      error: expect.stringContaining('is larger than the limit of 1000'),
    })
    expect(machine.state.size).toBe(0)
  })

  it('a Lua script that reads past the bounds of a string with struct.unpack or cmsgpack gets an error', async () => {
    const machine = new KvStateMachine()
    const wrong = [
      "struct.unpack('d', '12345678', 0)",
      "struct.unpack('bc0d', '\\251bcdefghijklmnop')",
      "cmsgpack.unpack_one('aaaaaaaa\\203\\202', -3)",
    ]
    for (const [i, call] of wrong.entries()) {
      expect(await run(machine, `return ${call}`, i + 1), call).toEqual({ error: expect.any(String) })
    }
  })

  it('writes made before an ordinary script error are kept, as in Redis', async () => {
    const machine = new KvStateMachine()
    expect(await run(machine, "redis.call('set', 'tries', 1) error('denied')", 1)).toEqual({
      error: expect.stringContaining('denied'),
    })
    expect(textOf(machine.state.get('tries')?.value)).toBe('1')
  })
})

describe('EVAL and SCRIPT', () => {
  it('a Lua script cannot run a command that its client is not allowed to run, or add data once the memory limit is reached', () => {
    const runner = new CommandRunner()
    const command = { ...script("return redis.call('flushall')"), mayFlush: false }
    const context = { index: 1, term: 1, timestamp: 1, version: 4 }
    expect(runner.machine.apply(command, context)).toEqual({ error: expect.stringContaining("can't run this command") })
    const full = { ...script("redis.call('del', 'a') return redis.call('set', 'a', 1)"), mayGrow: false }
    expect(runner.machine.apply(full, context)).toEqual({ error: expect.stringMatching(/^OOM command not allowed/) })
    Object.assign(runner.session.host, { room: { isFull: true, maxBytes: 0 } })
    expect(runner.send('EVAL', "return redis.call('incr', 'a')", '0')).toMatch(/^-OOM command not allowed/)
    expect(runner.send('EVAL', "return redis.call('del', 'a')", '0')).toBe(':0\r\n')
  })

  it('EVAL_RO reads the state without going through the log, and rejects writes', () => {
    const runner = new CommandRunner()
    runner.send('SELECT', '3')
    runner.send('SET', 'a', 'v')
    runner.dataVersion.inForce = 2
    expect(runner.send('EVAL_RO', "return {redis.call('get', KEYS[1]), ARGV[1]}", '1', 'a', 'x')).toBe(
      '*2\r\n$1\r\nv\r\n$1\r\nx\r\n',
    )
    expect(runner.send('EVAL_RO', "return redis.call('incr', 'a')", '0')).toMatch(/^-ERR Write commands are not/)
    runner.send('MULTI')
    expect(runner.send('EVAL_RO', 'return 1', '0')).toMatch(/^-ERR not run: a member/)
    expect(runner.send('EXEC')).toMatch(/^-EXECABORT/)
  })

  it('while a member runs an older release, EVAL and SCRIPT LOAD are rejected and abort their transaction', () => {
    const runner = new CommandRunner()
    runner.dataVersion.inForce = 2
    expect(runner.send('EVAL', 'return 1', '0')).toMatch(/^-ERR not run: a member of the cluster runs an older release/)
    expect(runner.send('SCRIPT', 'LOAD', 'return 1')).toMatch(/^-ERR not run/)
    runner.send('MULTI')
    runner.send('INCR', 'paid')
    expect(runner.send('EVAL', 'return 1', '0')).toMatch(/^-ERR not run/)
    expect(runner.send('EXEC')).toMatch(/^-EXECABORT/)
    expect(runner.send('GET', 'paid')).toBe('$-1\r\n')
  })

  it('EVALSHA finds a script that any node has run, and otherwise returns NOSCRIPT, also in a transaction', async () => {
    const node = new SingleNode()
    node.version = 3
    const server = respServerOf(node, { report: (error) => expect(error).toBeNull(), riseMs: 0 })
    await server.listen({ host: '127.0.0.1', port: 0 })
    server.serve()
    const client = new Redis({ port: server.port, host: '127.0.0.1' })
    const sha = '4ca238f611c9d0ae4e9a75a5dbac22aedc379801'
    await client.set('a', '1')
    await expect(client.evalsha(sha, 0)).rejects.toThrow('NOSCRIPT')
    const replies = await client.multi().incr('a').evalsha(sha, 0).incr('a').exec()
    expect(replies?.map(([error, value]) => error?.message ?? value)).toEqual([
      2,
      expect.stringContaining('NOSCRIPT'),
      3,
    ])
    await node.propose({ type: 'learnScript', text: bytes('return 5') })
    await expect(client.evalsha(sha.toUpperCase(), 0)).resolves.toBe(5)
    await expect(client.script('EXISTS', sha, 'other')).resolves.toEqual([1, 0])
    await client.script('FLUSH')
    await expect(client.evalsha(sha, 0)).rejects.toThrow('NOSCRIPT')
    await client.eval('return 5', 0)
    await expect(client.evalsha(sha, 0)).resolves.toBe(5)
    client.disconnect()
    await server.close()
  })
})
