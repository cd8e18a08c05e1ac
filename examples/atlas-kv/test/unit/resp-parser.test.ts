// Parsing commands from a byte stream that may be split anywhere, and the parser's limits (H91, H92).
import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import { ARGUMENT_COST } from '../../src/resp/limits.js'
import { type ParserLimits, ProtocolError, RefusedCommand, RespParser, DEFAULT_LIMITS } from '../../src/resp/parser.js'

/** A rejected command is represented by its error line. */
function parseAll(chunks: readonly Buffer[], limits: Partial<ParserLimits> = {}): (string[] | string)[] {
  const parser = new RespParser(() => ({ ...DEFAULT_LIMITS, ...limits }))
  const commands: (string[] | string)[] = []
  for (const chunk of chunks) {
    parser.push(chunk)
    for (let command = parser.next(); command !== null; command = parser.next()) {
      commands.push(command instanceof RefusedCommand ? command.line : command.map((arg) => arg.toString('latin1')))
    }
  }
  return commands
}

const parse = (text: string, limits: Partial<ParserLimits> = {}): (string[] | string)[] =>
  parseAll([Buffer.from(text, 'latin1')], limits)

function encode(command: readonly Uint8Array[]): Buffer {
  const parts = command.flatMap((arg) => [Buffer.from(`$${arg.length}\r\n`), arg, Buffer.from('\r\n')])
  return Buffer.concat([Buffer.from(`*${command.length}\r\n`), ...parts])
}

const arbCommands = fc.array(fc.array(fc.uint8Array({ maxLength: 20 }), { minLength: 1, maxLength: 5 }), {
  maxLength: 6,
})

describe('RespParser', () => {
  it('RespParser returns the same commands wherever the stream is split', async () => {
    await fc.assert(
      fc.property(arbCommands, fc.array(fc.nat(400)), (commands, cuts) => {
        const stream = Buffer.concat(commands.map(encode))
        const ends = [...new Set([...cuts.filter((cut) => cut < stream.length), stream.length])].sort((a, b) => a - b)
        const chunks = ends.map((end, i) => stream.subarray(ends[i - 1] ?? 0, end))
        const expected = commands.map((command) => command.map((arg) => Buffer.from(arg).toString('latin1')))
        expect(parseAll(chunks)).toEqual(expected)
        expect(parseAll(Array.from(stream, (byte) => Buffer.of(byte)))).toEqual(expected)
      }),
    )
  })

  it('RespParser parses inline commands with quotes and escapes, split at any position', () => {
    const line = `SET  "a b" 'it\\'s' "\\x41\\n\\"" plain\r\n\r\nPING\n`
    const expected = [['SET', 'a b', "it's", 'A\n"', 'plain'], ['PING']]
    for (let cut = 0; cut <= line.length; cut++) {
      expect(parseAll([Buffer.from(line.slice(0, cut)), Buffer.from(line.slice(cut))])).toEqual(expected)
    }
  })

  it("after rejecting a command, the Redis protocol parser's fast path skips only the following commands that have the same name", async () => {
    const refusalOf = (name: Buffer): string | null => (name.toString('latin1') === 'SET' ? 'BUSY' : null)
    const arbArg = fc.constantFrom('SET', 'SET ', 'GET', '', 'x'.repeat(12), '\r\n', '$1')
    const arbArray = fc
      .array(arbArg, { minLength: 1, maxLength: 3 })
      .map((args) => encode(args.map((arg) => Buffer.from(arg))).toString('latin1'))
    const set = encode(['SET', 'key', '*1\r\n'].map((arg) => Buffer.from(arg))).toString('latin1')
    const arbText = fc.constantFrom(
      set,
      set,
      'SET a b\r\n',
      'SET a b\r\n',
      'SET c\n',
      'SET\r\n',
      'GET a\r\n',
      '\r\n',
      '*0\r\n',
    )
    let passedOver = 0
    const read = (stream: string, cut: number, bytes: number): unknown[] => {
      const parser = new RespParser(() => ({ ...DEFAULT_LIMITS, refusalOf }))
      const found: unknown[] = []
      for (const part of [stream.slice(0, cut), stream.slice(cut)]) {
        parser.push(Buffer.from(part, 'latin1'))
        for (let command = parser.next(); command !== null; command = parser.next()) {
          found.push(command instanceof RefusedCommand ? command.line : command.map(String))
          const more = command instanceof RefusedCommand && bytes > 0 ? parser.skipSimilar(bytes) : 0
          for (let i = 0; i < more; i++) found.push('BUSY')
          passedOver += more
        }
      }
      return found
    }
    await fc.assert(
      fc.property(
        fc.array(fc.oneof(arbArray, arbText)),
        fc.nat(200),
        fc.integer({ min: 1, max: 300 }),
        (texts, cut, bytes) => {
          expect(read(texts.join(''), cut, bytes)).toEqual(read(texts.join(''), cut, 0))
        },
      ),
    )
    expect(passedOver).toBeGreaterThan(0)
    expect(() => read(`SET a\r\nSET ${'b'.repeat(70_000)}\r\n`, 0, 90_000)).toThrow('too big inline request')
  })

  it('RespParser skips empty commands', () => {
    expect(parse('*0\r\n*-1\r\n\r\n*1\r\n$4\r\nPING\r\n')).toEqual([['PING']])
  })

  it.each([
    ['*+1\r\n', 'invalid multibulk length'],
    ['*01\r\n', 'invalid multibulk length'],
    ['*x\r\n', 'invalid multibulk length'],
    ['*-2\r\n', 'invalid multibulk length'],
    ['*1\r\n$+5\r\n', 'invalid bulk length'],
    ['*1\r\n$05\r\n', 'invalid bulk length'],
    ['*1\r\n$-1\r\n', 'invalid bulk length'],
    ['*1\r\n$1234567890\r\n', 'too big bulk count string'],
    ['*1234567890\r\n', 'too big mbulk count string'],
    ['*1\r\n*1\r\n', "expected '$', got '*'"],
    ['*1\r\n:1\r\n', "expected '$', got ':'"],
    ['*1\r\n$1\r\nab\r\n', 'a bulk string does not end where its length says'],
    ['*1\rx', 'a line ends with CR but no LF'],
    ['SET "a\r\n', 'unbalanced quotes in request'],
    ['SET "a"b\r\n', 'unbalanced quotes in request'],
    ['POST / HTTP/1.1\r\n', 'this port speaks RESP, not HTTP'],
    ['GET / HTTP/1.1\r\n', 'this port speaks RESP, not HTTP'],
    ['Host: example.org\r\n', 'this port speaks RESP, not HTTP'],
    ['\x16\x03\x01\x02', 'this port takes no TLS'],
  ])('RespParser throws a ProtocolError for %j', (text, message) => {
    const fault = /HTTP/.test(message) ? 'httpToResp' : /TLS/.test(message) ? 'tlsToResp' : 'badResp'
    expect(() => parse(text)).toThrow(new ProtocolError(message, fault))
  })

  it('the Redis protocol parser accepts a command exactly at each size limit, and discards a larger command without losing the next command', () => {
    const limits = { argumentCount: 3, bulkBytes: 4, argumentBytes: 6 + 3 * ARGUMENT_COST }
    const array = (...args: string[]): string => encode(args.map((arg) => Buffer.from(arg))).toString()
    const next = (...args: string[]): unknown => {
      const stream = Buffer.from(array(...args) + array('PING'))
      const commands = parseAll([stream], limits)
      expect(
        parseAll(
          Array.from(stream, (byte) => Buffer.of(byte)),
          limits,
        ),
      ).toEqual(commands)
      expect(commands).toEqual([expect.anything(), ['PING']])
      return commands[0]
    }
    expect(next('a', 'b', 'c')).toHaveLength(3)
    expect(next('a', 'b', 'c', 'd')).toBe('ERR command has 4 arguments, and the limit is 3; it was not run')
    expect(next('aaaa')).toEqual(['aaaa'])
    expect(next('a', 'aaaaa', 'a')).toBe('ERR argument of 5 bytes is larger than the limit of 4; it was not run')
    expect(next('aaaa', 'b', 'c')).toHaveLength(3)
    expect(next('aaaa', 'b', 'cc')).toMatch(/^ERR command is larger than 102 bytes, .*; it was not run$/)
  })

  it('RespParser throws on an absurd bulk length and on an overlong inline command', () => {
    expect(() => parse('*1\r\n$536870913\r\n')).toThrow(new ProtocolError('invalid bulk length'))
    expect(parse('aaaaaaaa\n', { inlineBytes: 8 })).toHaveLength(1)
    expect(() => parse('aaaaaaaaa', { inlineBytes: 8 })).toThrow('too big inline request')
  })

  it.each(['\n', '\r\n'])('RespParser accepts inline commands of up to 64 KiB that end with %j', (ending) => {
    const valueOf = (lineBytes: number): string => 'x'.repeat(lineBytes - 'SET k '.length)
    for (const lineBytes of [65_535, 65_536]) {
      const stream = Buffer.from(`SET k ${valueOf(lineBytes)}${ending}`)
      const expected = [['SET', 'k', valueOf(lineBytes)]]
      expect(parseAll([stream])).toEqual(expected)
      expect(parseAll([stream.subarray(0, -1), stream.subarray(-1)])).toEqual(expected)
    }
    expect(() => parse(`SET k ${valueOf(65_537)}${ending}`)).toThrow('too big inline request')
  })

  it('RespParser re-reads its limits at the start of each command', () => {
    let bulkBytes = 1
    const parser = new RespParser(() => ({ ...DEFAULT_LIMITS, bulkBytes }))
    const command = encode([Buffer.from('PING')])
    parser.push(Buffer.concat([command, command]))
    expect(parser.next()).toBeInstanceOf(RefusedCommand)
    bulkBytes = 4
    expect(parser.next()).toEqual([Buffer.from('PING')])
  })

  // Atlas KV promise: announced length
  it('RespParser buffers only the bytes received, whatever length was declared (H91)', () => {
    const parser = new RespParser()
    const before = process.memoryUsage().arrayBuffers
    parser.push(Buffer.from('*1024\r\n$1048576\r\nx'))
    expect(parser.next()).toBeNull()
    expect(parser.waitingBytes).toBe(0)
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(64 * 1024)
  })

  it('the Redis protocol parser copies each input byte only a few times, even when the input arrives one byte at a time', {
    tags: 'slow',
  }, () => {
    const value = Buffer.alloc(20_000, 'x')
    const commands = encode([Buffer.from('SET'), Buffer.from('a'), value])
    const copied = countCopies(() => {
      const parser = new RespParser()
      for (const byte of commands) {
        parser.push(Buffer.of(byte))
        parser.next()
      }
      // The same must hold while earlier commands are still buffered.
      parser.push(commands)
      for (const byte of commands) parser.push(Buffer.of(byte))
      expect([parser.next(), parser.next(), parser.next()]).toEqual([expect.anything(), expect.anything(), null])
    })
    expect(copied).toBeLessThan(10 * 3 * commands.length)
  })
})

/** Returns the number of bytes copied into buffers while `run` executes. */
function countCopies(run: () => void): number {
  let copied = 0
  const { set } = Uint8Array.prototype
  const { concat } = Buffer
  const setSpy = vi.spyOn(Uint8Array.prototype, 'set').mockImplementation(function (this: Uint8Array, from, at) {
    copied += from.length
    set.call(this, from, at)
  })
  const concatSpy = vi.spyOn(Buffer, 'concat').mockImplementation((list, length) => {
    for (const part of list) copied += part.length
    return concat(list, length)
  })
  try {
    run()
  } finally {
    setSpy.mockRestore()
    concatSpy.mockRestore()
  }
  return copied
}
