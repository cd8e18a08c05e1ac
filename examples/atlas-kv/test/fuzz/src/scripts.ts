// Fuzz target for client Lua scripts. For any script, two nodes must reach the same state and return the same reply.
import { isDeepStrictEqual } from 'node:util'
import { luaProgram } from '../../../dist/lua/lua-programs.js'
import type { ScriptCommand } from '../../../dist/state-machine/command.js'
import { KvStateMachine } from '../../../dist/state-machine/kv-state-machine.js'
import { expect, type FuzzTarget } from '../../../../../test/fuzz/dist/harness/target.js'

const SAMPLES = [
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end",
  "local n = redis.call('INCRBY', KEYS[1], 3) if n == 3 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return {n, redis.call('PTTL', KEYS[1])}",
  "local t = cjson.decode('{\"a\": [1, 2]}') t.b = tostring({}) .. math.random(9) return redis.call('set', KEYS[1], cjson.encode(t))",
  "local s = '' for k, v in pairs({a = 1, b = 2, [3] = {}}) do s = s .. tostring(k) .. string.format('%5.1f', #KEYS / 0) end return {pcall(error, s)}",
  "return {struct.unpack('>I2d', struct.pack('>I2d', 258, 1.5)), cmsgpack.unpack(cmsgpack.pack(1, {2}, 'x')), string.find('aaab', '(a-)b')}",
]

const scripts: FuzzTarget = {
  name: 'kv-scripts',
  samples: () => SAMPLES.map((text) => Buffer.from(text)),
  words:
    'while true do |end |function() |coroutine.wrap(|string.rep(|1e9|loadstring(|setmetatable(|..|[[|%f[|0/0'.split(
      '|',
    ),
  async feed(text) {
    if (typeof luaProgram(text, 2) === 'string') return 'refused'
    const may = { mayWrite: true, mayFlush: true, mayGrow: true, maxDataBytes: 0, maxValueBytes: 1_000 }
    const command: ScriptCommand = { type: 'script', text, keys: ['k'], values: [Buffer.from('5')], ...may }
    const context = { index: 7, term: 1, timestamp: 1_000, version: 4 }
    const one = new KvStateMachine()
    const other = new KvStateMachine()
    const results = [await one.apply(command, context), await other.apply(command, context)]
    expect(isDeepStrictEqual(results[0], results[1]), 'a script answers differently on two nodes')
    expect(one.digest() === other.digest(), 'a script leaves two nodes with different data')
  },
  // Memory allowance for the Lua interpreter and its caches.
  freeBytes: 128 * 1024 * 1024,
  isRefusal: () => false,
}

export const SCRIPT_TARGETS: readonly FuzzTarget[] = [scripts]
