// Compares script replies with a real redis-server, byte for byte. If none is installed, the test is skipped and says so.
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { utf8ByteString } from '../../src/state-machine/bytes.js'
import { type RedisConnection, RedisServer } from '../clients/src/differences/redis-server.js'
import { SCRIPTS, SCRIPTS_OF_X86 } from '../clients/src/differences/scripts.js'
import { has } from '../../../../test/support/facilities.js'
import { CommandRunner } from './resp-commands.js'

const isX86 = has('x86')
/** Titles of the scripts for which the installed Redis replies differently from 7.0 on x86-64. */
const LEFT_OUT: readonly string[] = [
  ...(has('redis70') ? [] : ['versions', 'numbers as arguments']),
  ...(isX86
    ? []
    : ['numbers lose their fractions', 'Lua 5.1 formats numbers', 'struct refuses places that are not in the text']),
]

describe.runIf(has('redisServer'))('scripts against redis-server', () => {
  let server: RedisServer
  let redis: RedisConnection
  let runner: CommandRunner

  beforeAll(async () => {
    server = await RedisServer.start()
    redis = await server.connect()
  })
  beforeEach(async () => {
    runner = new CommandRunner()
    runner.timestamp = Date.now()
    await redis.send([Buffer.from('RESET')])
    await redis.send([Buffer.from('FLUSHALL')])
    await redis.send(['SCRIPT', 'FLUSH'].map((word) => Buffer.from(word)))
  })
  afterAll(() => server.stop())

  async function expectSame(...command: readonly string[]): Promise<void> {
    const args = command.map((arg) => Buffer.from(arg, 'latin1'))
    expect(runner.run(args), command.join(' ')).toBe(await redis.send(args))
  }

  it.for([
    ['answers become replies', "return {1, 2, 3.7, 'foo', {true, false, {}}, nil, 'bar'}"],
    ['numbers lose their fractions', 'return {3.99, -3.99, 1e30, 0/0, 2^53}'],
    ['a status', "return {ok = 'fine'}"],
    ['an error', "return {err = 'ERR not today'}"],
    ['a status in UTF-8', utf8ByteString("return redis.status_reply('Größe über 5 € 🙂')")],
    ['an error in UTF-8', utf8ByteString("return redis.error_reply('ERR it’s locked: 库存不足')")],
    ['a raised error in UTF-8', utf8ByteString("error('нет на складе')")],
    ['an error without a code', "return redis.error_reply('single')"],
    ['nothing', 'return'],
    ['a function', 'return function() end'],
    ['an error that was raised', "error('x')"],
    ['an error with a code', "error({err = 'MY code'})"],
    ['an error at no place', "error('x', 0)"],
    ['wrong syntax', 'x ='],
    ['a new global variable', 'foo = 1'],
    ['a global variable that is not there', 'return foo'],
    ['a call of nothing', 'local t = {} t.x()'],
    ['endless recursion', 'local function f() return 1 + f() end return f()'],
    [
      'Lua 5.1 formats numbers',
      "return tostring(3.0) .. ' ' .. 1e15 .. ' ' .. 1e14 .. ' ' .. 0.1 + 0.2 .. ' ' .. 10 / 2 .. tostring(0/0)",
    ],
    [
      'Lua 5.1 has its functions',
      "return {unpack({1, 2}), table.getn({1, 2, 3}), math.pow(2, 10), loadstring('return 7')(), math.mod(7, 4)}",
    ],
    ['Lua 5.1 formats text', "return string.format('%d %5.2f %s %q %x', 3, 2.555, 'a', 'b\\n', 255)"],
    [
      'tonumber',
      "return {tonumber('0x10'), tonumber('10', 2), tonumber(' 5 '), tonumber('5x') == nil and 1, tonumber('1e3')}",
    ],
    [
      'the order of pairs',
      "local t = {a = 1, b = 2, c = 3, dd = 4, ee = 5} local s = '' for k, v in pairs(t) do s = s .. k .. v end return s",
    ],
    [
      'patterns',
      "return {string.find('hello world', '(o)%s(w)'), (string.gsub('abc', '%w', '%0%0')), string.match('k=v', '(%w+)=(%w+)')}",
    ],
    [
      'the library bit',
      'return {bit.band(0xff, 0x0f), bit.bor(1, 2, 4), bit.bxor(5, 1), bit.bnot(0), bit.lshift(1, 33), bit.rshift(-1, 1), bit.arshift(-8, 1), bit.rol(0x12345678, 12), bit.ror(0x12345678, 12), bit.bswap(0x12345678), bit.tohex(255), bit.tohex(255, -4), bit.tobit(2^32 + 5)}',
    ],
    [
      'cjson writes',
      String.raw`return {cjson.encode({1, 2, {a = 'b/"\\\n\127\1'}, 3.5, true, false, cjson.null}), cjson.encode({}), cjson.encode({[1] = 1, [3] = 2}), cjson.encode({[0] = 1}), cjson.encode(1e20), cjson.encode({a = {b = {}}})}`,
    ],
    [
      'cjson reads',
      String.raw`local t = cjson.decode('{"a": [1, 2.5e3, null, "\\u00e9\\ud83d\\ude00\\n", true], "b": {}, "c": -0.5}') return {t.a[2], t.a[3] == cjson.null and 1, t.a[4], t.a[5], type(t.b), tostring(t.c), #t.a}`,
    ],
    [
      'cjson keeps what it reads',
      String.raw`local text = '[[],{"k":[1,"x",{"y":null}]},"",12345678901234,1e-7]' local t = cjson.encode(cjson.decode(text)) return t`,
    ],
    [
      'cjson refuses',
      String.raw`local r = {} for i, text in ipairs({'{a', '{"a"', '{"a":', '{"a":1', '[1', '[1 2]', '', '"x', '"\\x"', '"\\ud800"', '1 2', '[1,]', 'nul', '-'}) do r[i] = select(2, pcall(cjson.decode, text)) end return r`,
    ],
    [
      'cjson refuses to write',
      String.raw`local r = {} for i, value in ipairs({1/0, {[1] = 1, [100] = 2}, tostring, {[true] = 1}}) do r[i] = select(2, pcall(cjson.encode, value)) end return r`,
    ],
    [
      'cmsgpack writes',
      String.raw`return {cmsgpack.pack(1, 127, 128, 255, 256, 65536, 2^32, 2^53, -1, -32, -33, -129, -40000, -2^31 - 1), cmsgpack.pack(1.5, 0.1, -2.25, true, false, nil), cmsgpack.pack('', 'abc', string.rep('x', 40), string.rep('y', 300)), cmsgpack.pack({1, 2, {3}}, {}, {a = 1}, {[1] = 1, [3] = 3})}`,
    ],
    [
      'cmsgpack reads',
      String.raw`local t = {1, -5, 300, -300, 70000, 2^40, -2^40, 1.5, 0.1, 'text', true, {x = {1, 2}}} local u = cmsgpack.unpack(cmsgpack.pack(t)) return {cjson.encode(u), {cmsgpack.unpack(cmsgpack.pack(1, 'a', 2))}, {cmsgpack.unpack_one(cmsgpack.pack(7, 8))}, {cmsgpack.unpack_limit(cmsgpack.pack(7, 8, 9), 2)}, {cmsgpack.unpack_one(cmsgpack.pack(7, 8), 1)}}`,
    ],
    [
      'struct',
      String.raw`return {struct.pack('>bBhHlLi3I4', -1, 255, -2, 65535, -3, 4, -5, 6), struct.pack('<hfds', 258, 1.5, -0.1, 'zero'), struct.pack('c3xc0', 'abcd', 'efg'), {struct.unpack('>bBhHlLi3I4', struct.pack('>bBhHlLi3I4', -1, 255, -2, 65535, -3, 4, -5, 6))}, {struct.unpack('<hsBc0', '\1\2abc\0\2xyz')}, struct.size('>hld')}`,
    ],
    [
      'struct refuses places that are not in the text',
      String.raw`local r = {} for i, from in ipairs({0, -1, -3, 1.7, '2', 'x', 4, 99, 0/0}) do r[i] = {pcall(function() return {struct.unpack('B', 'abc', from)} end)} end for i, text in ipairs({123, {}, '\251bcdefghijklmnop', struct.pack('d', 0/0) .. 'x'}) do r[9 + i] = {pcall(function() return {struct.unpack(i == 4 and 'dc0d' or 'bc0d', text)} end)} end return r`,
    ],
    [
      'cmsgpack refuses places that are not in the text',
      String.raw`local r = {} for i, from in ipairs({0, -1, -3, 1.7, '2', 'x', 4, 99}) do r[i] = {pcall(function() return {cmsgpack.unpack_one('ab\202', from)} end)} r[8 + i] = {pcall(function() return {cmsgpack.unpack_limit('abc', from)} end)} r[16 + i] = {pcall(function() return {cmsgpack.unpack_limit('abc', 1, from)} end)} end return r`,
    ],
    ['sha1hex', "return redis.sha1hex('abc')"],
    ['sha1hex of nothing', 'return redis.sha1hex()'],
    ['a log line', "return redis.log(redis.LOG_NOTICE, 'x')"],
    ['half a log line', "redis.log('x') return 1"],
    [
      'numbers from the generator that was seeded',
      'math.randomseed(42) return {tostring(math.random()), math.random(1000), math.random(5, 50)}',
    ],
    ['versions', 'return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM, _VERSION}'],
    ['an unknown command', "return redis.call('nosuch')"],
    ['a command for connections', "return redis.call('multi')"],
    ['a script in a script', "return redis.call('eval', 'return 1', 0)"],
    ['too few arguments', "return redis.call('get')"],
    ['no arguments', 'return redis.call()'],
    ['wrong arguments', "return redis.call('get', {})"],
    ['what pcall gives', "redis.call('set', 'a', 'x') local r = redis.pcall('incr', 'a') return {type(r), r.err}"],
    ["what Lua's pcall gives", "redis.call('set', 'a', 'x') return {pcall(redis.call, 'incr', 'a')}"],
    ['an error of a command', "redis.call('set', 'a', 'x') return redis.call('incr', 'a')"],
    [
      'types of replies',
      "redis.call('set', 'a', 1) return {type(redis.call('get', 'b')), type(redis.call('get', 'a')), type(redis.call('incr', 'a')), redis.call('set', 'a', 2).ok, redis.call('type', 'a').ok}",
    ],
    [
      'numbers as arguments',
      "local r = {} for i, n in ipairs({1.5, 3, 1e20, 1/3, 2^53, -0.00001, 1e16, 1e17, 123456.789, -7}) do redis.call('set', i, n) r[i] = redis.call('get', i) end return r",
    ],
    [
      'a selected database',
      "redis.call('select', 3) redis.call('set', 'a', 1) redis.call('select', 0) return {redis.call('exists', 'a'), redis.call('select', 99)}",
    ],
    ['ping and echo', "return {redis.call('ping'), redis.call('ping', 'x'), redis.call('echo', 'y')}"],
    [
      'expiry',
      "redis.call('set', 'a', 1, 'EX', 100) return {redis.call('ttl', 'a'), redis.call('persist', 'a'), redis.call('ttl', 'a')}",
    ],
  ] as const)('EVAL replies as Redis does: %s', async ([what, script], { skip }) => {
    skip(LEFT_OUT.includes(what))
    await expectSame('EVAL', script, '0')
    await expectSame('DBSIZE')
  })

  it.each([...SCRIPTS, ...(isX86 ? SCRIPTS_OF_X86 : [])])(
    'EVAL replies as Redis does over RESP2 and RESP3: %s',
    async (_what, script) => {
      await expectSame('EVAL', script, '0')
      runner.send('HELLO', '3')
      await redis.send(['HELLO', '3'].map((word) => Buffer.from(word)))
      await expectSame('EVAL', script, '0')
    },
  )
})
