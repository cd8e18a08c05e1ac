import { consoleLogger, RaftError } from 'helios-raft'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { GuardedEmitter } from '../../../../src/node/platform/guarded-emitter.js'
import { guardedLogger, LogThrottle } from '../../../../src/node/platform/logger.js'
import { TestClock, settle } from '../../../support/test-cluster.js'

class Emitter extends GuardedEmitter<{ said: [word: string] }> {
  readonly errors: unknown[] = []
  protected override onListenerError(error: unknown): void {
    this.errors.push(error)
  }
}

describe('GuardedEmitter', () => {
  test('GuardedEmitter calls every listener even if one throws, and reports the error (H100)', async () => {
    const emitter = new Emitter()
    const heard: string[] = []
    const failure = new Error('mine')
    emitter.on('said', () => {
      throw failure
    })
    emitter.once('said', (() => Promise.reject(failure)) as () => void)
    emitter.on('said', (word) => heard.push(word))
    expect(emitter.emit('said', 'hello')).toBe(true)
    await settle()
    expect([heard, emitter.errors]).toEqual([['hello'], [failure, failure]])
  })

  test('GuardedEmitter removes a listener added with on, once or addListener', () => {
    const emitter = new Emitter()
    const listener = vi.fn()
    emitter.on('said', listener).off('said', listener)
    emitter.once('said', listener).removeListener('said', listener)
    emitter.addListener('said', listener)
    expect(emitter.listeners('said')).toEqual([listener])
    emitter.off('said', listener)
    emitter.emit('said', 'hello')
    expect(listener).not.toHaveBeenCalled()
    expect(emitter.listenerCount('said')).toBe(0)
  })

  test('GuardedEmitter calls a once listener one time, and a listener added twice two times per event', () => {
    const emitter = new Emitter()
    const once = vi.fn()
    const twice = vi.fn()
    emitter.once('said', once)
    emitter.on('said', twice).on('said', twice)
    emitter.emit('said', 'a')
    emitter.emit('said', 'b')
    expect([once.mock.calls.length, twice.mock.calls.length]).toEqual([1, 4])
  })
})

describe('consoleLogger', () => {
  afterEach(() => void vi.restoreAllMocks())

  test('consoleLogger writes one line with fields per event at or above its level, and escapes newlines', () => {
    const out = vi.spyOn(console, 'log').mockImplementation(() => undefined)
    const err = vi.spyOn(console, 'error').mockImplementation(() => undefined)
    const logger = consoleLogger()
    logger.debug({}, 'not shown')
    logger.info({ term: 3, peer: 'b\n[ERROR] forged', list: [1] }, 'Became leader')
    logger.warn({}, 'Slow fsync')
    expect(out.mock.calls.length).toBe(1)
    expect(out.mock.calls[0]?.[0]).toMatch(
      /^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d \[INFO\] raft: Became leader term=3 peer="b\\\\x0a\[ERROR\] forged" list=\[1\]$/,
    )
    expect(err.mock.calls[0]?.[0]).toMatch(/\[WARN\] raft: Slow fsync$/)
  })
})

describe('untrusted text', () => {
  const FORGED = 'n1\n[ERROR] forged \u001b[2J \u009b1A \u202e'
  const SHOWN = 'n1\\x0a[ERROR] forged \\x1b[2J \\x9b1A \\u202e'

  test('RaftError escapes control characters in its message', () => {
    expect(new RaftError('RAFT_NOT_MEMBER', `'${FORGED}' is no member`).message).toBe(`'${SHOWN}' is no member`)
  })

  test('guardedLogger escapes control characters before passing a message to the logger', () => {
    const lines: string[] = []
    const take = (_fields: object, message: string): void => void lines.push(message)
    guardedLogger({ debug: take, info: take, warn: take, error: take }).warn({}, `Moved to ${FORGED}`)
    expect(lines).toEqual([`Moved to ${SHOWN}`])
  })
})

describe('LogThrottle', () => {
  test('LogThrottle allows each kind of log message once per interval, and remembers only a bounded number of kinds', () => {
    const clock = new TestClock(0)
    const throttle = new LogThrottle(clock)
    expect([throttle.allows('a'), throttle.allows('a'), throttle.allows('b')]).toEqual([true, false, true])
    clock.jump(4_999)
    expect(throttle.allows('a')).toBe(false)
    clock.jump(1)
    expect(throttle.allows('a')).toBe(true)
    for (let kind = 0; kind < 256; kind++) throttle.allows(`kind ${kind}`)
    expect(throttle.allows('a')).toBe(true)
  })
})

test("consoleLogger indents a stack, so that an error's text can't forge a log line", () => {
  const written = vi.spyOn(console, 'error').mockReturnValue()
  consoleLogger().error({ stack: 'Error: no\n2026/01/01 00:00:00 [INFO] raft: forged\rtoo' }, 'A job has failed')
  expect(written.mock.lastCall).toEqual(['  Error: no\n  2026/01/01 00:00:00 [INFO] raft: forged\\x0dtoo'])
  written.mockRestore()
})
