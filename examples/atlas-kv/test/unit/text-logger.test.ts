// Log lines: each event is one line, whatever the values are.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { LogFormat, LogLevel } from '../../src/log/line-format.js'
import { textLogger } from '../../src/log/text-logger.js'

function lines(level: LogLevel, log: (logger: ReturnType<typeof textLogger>) => void): string[] {
  const written: string[] = []
  const now = (): Date => new Date(2026, 0, 15, 10, 0, 0)
  log(textLogger({ level, now, write: (line) => written.push(line) }))
  return written
}

describe('textLogger', () => {
  it('textLogger writes the time, level, source, message and fields', () => {
    expect(
      lines('info', (logger) => logger.info({ peer: 'node-2', matchIndex: 7, none: undefined }, 'Peer recovered')),
    ).toEqual(['2026/01/15 10:00:00 [INFO] raft: Peer recovered peer=node-2 matchIndex=7\n'])
  })

  it('textLogger drops messages below its level', () => {
    const written = lines('warn', (logger) => {
      logger.debug({}, 'a')
      logger.info({}, 'b')
      logger.warn({}, 'c')
      logger.error({}, 'd')
    })
    expect(written.map((line) => line.slice(20))).toEqual(['[WARN] raft: c\n', '[ERROR] raft: d\n'])
  })

  it('textLogger picks up a level change at runtime', () => {
    let level: LogLevel = 'info'
    const written: string[] = []
    const logger = textLogger({ level: () => level, write: (line) => written.push(line) })
    logger.debug({}, 'a')
    level = 'debug'
    logger.debug({}, 'b')
    expect(written).toEqual([expect.stringMatching(/\[DEBUG\] raft: b\n$/)])
  })

  // Atlas KV promise: forged lines
  it('textLogger escapes line breaks and terminal control sequences', () => {
    const [line] = lines('info', (logger) =>
      logger.info({ a: 'x\n2026/01/15 [INFO] forged', b: '\u001b[31m', c: 'say "hi"', d: '' }, 'two\r\nlines'),
    )
    expect(line?.slice(20)).toBe(
      '[INFO] raft: two\\r\\nlines a="x\\n2026/01/15 [INFO] forged" b=\\u001b[31m c="say \\"hi\\"" d=""\n',
    )
  })

  it('textLogger does not throw on circular objects or errors', () => {
    const cycle: Record<string, unknown> = { n: 1n }
    cycle['self'] = cycle
    const [line] = lines('info', (logger) => logger.info({ cycle, error: new Error('no\nluck') }, 'm'))
    expect(line).toContain('cycle=[object] error="no\\nluck"')
  })
})

/** Returns the line that the given format produces for an event. */
function lineOf(format: LogFormat, message: string, fields: object): string {
  const lines: string[] = []
  const now = (): Date => new Date(2026, 0, 15, 10, 0, 0, 7)
  textLogger({ format: () => format, now, write: (line) => lines.push(line) }).info(fields, message)
  expect(lines).toHaveLength(1)
  return lines[0]!
}

/** Parses a logfmt line strictly, as a log collector would. */
function readLogfmt(line: string): Record<string, string> {
  const pairs = [...line.matchAll(/([^\s"=]+)=("(?:[^"\\]|\\.)*"|[^\s"]*)(?: |\n$)/gy)]
  expect(pairs.map(([all]) => all).join('')).toBe(line)
  return Object.fromEntries(pairs.map(([, key, value]) => [key, value!.startsWith('"') ? JSON.parse(value!) : value]))
}

describe('machine-readable log formats', () => {
  const fields = { votes: 2, peer: 'node 2', none: undefined, to: [1, 2], error: new Error('no luck') }

  it('log lines in the json and logfmt formats have timestamps with milliseconds and a time zone, and json preserves field types', () => {
    const time = expect.stringMatching(/^2026-01-15T10:00:00\.007[+-]\d\d:\d\d$/)
    const head = { time, level: 'info', source: 'raft', msg: 'Won election' }
    const json = JSON.parse(lineOf('json', 'Won election', fields))
    expect(json).toEqual({ ...head, votes: 2, peer: 'node 2', to: [1, 2], error: 'no luck' })
    expect(new Date(json.time)).toEqual(new Date(2026, 0, 15, 10, 0, 0, 7))
    const logfmt = lineOf('logfmt', 'Won election', fields)
    expect(logfmt).toMatch(
      /^time=\S+ level=info source=raft msg="Won election" votes=2 peer="node 2" to=\[1,2\] error="no luck"\n$/,
    )
    expect(readLogfmt(logfmt)).toMatchObject({ ...head, votes: '2' })
  })

  it('the json format stringifies unserializable values, and a field cannot override the level', () => {
    const cycle: Record<string, unknown> = {}
    cycle['self'] = cycle
    const strange = { level: 'error', cycle, big: 1n, endless: Number.POSITIVE_INFINITY }
    expect(JSON.parse(lineOf('json', 'm', strange))).toMatchObject({
      level: 'info',
      cycle: '[object]',
      big: '1',
      endless: 'Infinity',
    })
  })

  it('any text logged in the json or logfmt format can be parsed back unchanged, and the log line contains no control characters', {
    tags: 'slow',
  }, async () => {
    const text = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.string({ unit: fc.constantFrom('\\', '"', ' ', '=', '\n', '\u001b', '\u009b', 'n') }),
    )
    await fc.assert(
      fc.property(text, text, (message, value) => {
        const record = { msg: message, value }
        const all = (['text', 'logfmt', 'json'] as const).map((format) => lineOf(format, message, { value }))
        expect(JSON.parse(all[2]!)).toMatchObject(record)
        expect(readLogfmt(all[1]!)).toMatchObject(record)
        for (const line of all) {
          expect(line.slice(0, -1)).not.toMatch(/[\u0000-\u001f\u007f-\u009f\u2028-\u202e\u2066-\u2069]/)
        }
      }),
    )
  })

  it('the text log format escapes quotes and backslashes, so a field value cannot end its quoted string early', () => {
    expect(lineOf('text', 'm', { a: 'x\\" b=1', c: 'end \\' }).slice(20)).toBe(
      '[INFO] raft: m a="x\\\\\\" b=1" c="end \\\\"\n',
    )
  })
})
