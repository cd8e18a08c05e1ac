// The exactly-once rules (§8), tested on the session table in isolation.
import { describe, expect, it } from 'vitest'
import type { LogEntry } from '../../../../src/core/types.js'
import { NODE_RULES } from '../../../../src/node/rules/node-rules.js'
import type { LiveSession, SessionAnswer } from '../../../../src/node/replicated/session-record.js'
import {
  MAX_ANSWER_BYTES,
  MAX_ANSWERS,
  MAX_TABLE_BYTES,
  SessionTable,
} from '../../../../src/node/replicated/session-table.js'

class Log {
  expiryChecks = 0
  readonly table = new SessionTable({
    ...NODE_RULES,
    isSessionExpired: (idleMs, ttlMs) => {
      this.expiryChecks++
      return NODE_RULES.isSessionExpired(idleMs, ttlMs)
    },
  })
  readonly ran: string[] = []
  time = 1_000
  #index = 0

  open(id = 's', ttlMs = 100, openedAt = 0) {
    return this.table.open(this.#entry(), { type: 'open', id, openedAt, ttlMs })
  }

  close(id = 's', openedAt = 1) {
    return this.table.close(this.#entry(), { type: 'close', id, openedAt })
  }

  /** Acts as the applier: runs the command only if the table's verdict is 'run'. */
  command(sequence: number, { acknowledged = 0, id = 's', openedAt = 1, bytes = 1 } = {}) {
    const entry = this.#entry()
    const command = new Uint8Array(0)
    const verdict = this.table.decide(entry, { type: 'command', id, openedAt, sequence, acknowledged, command })
    if (verdict.type !== 'run') return verdict
    this.ran.push(`${id}/${sequence}`)
    const answer: SessionAnswer = { sequence, index: entry.index, term: 1, type: 'value', data: new Uint8Array(bytes) }
    return this.table.answered(verdict.session, answer)
  }

  #entry(): LogEntry {
    this.#index += 1
    return { index: this.#index, term: 1, type: 'session', timestamp: this.time, data: new Uint8Array(0) }
  }
}

describe('SessionTable', () => {
  it('a session runs each sequence number once and returns the cached response for a duplicate', () => {
    const log = new Log()
    expect(log.open()).toEqual({ type: 'opened', openedAt: 1, acknowledged: 0, lastSequence: 0 })
    const first = log.command(1)
    expect(first).toMatchObject({ type: 'answered', answer: { index: 2 } })
    expect(log.command(1)).toEqual(first)
    expect(log.ran).toEqual(['s/1'])
  })

  it('a session evicts acknowledged responses and permanently rejects their sequence numbers', () => {
    const log = new Log()
    log.open()
    for (const sequence of [1, 2]) log.command(sequence)
    expect(log.command(3, { acknowledged: 1 })).toMatchObject({ type: 'answered' })
    expect(log.command(1)).toEqual({ type: 'refused', reason: 'acknowledged' })
    expect(log.command(2)).toMatchObject({ type: 'answered', answer: { index: 3 } })
    expect(log.ran).toEqual(['s/1', 's/2', 's/3'])
    expect(log.open()).toMatchObject({ acknowledged: 1, lastSequence: 3 })
  })

  it('a session rejects a sequence number lower than one that already ran', () => {
    const log = new Log()
    log.open()
    log.command(5)
    expect(log.command(4)).toEqual({ type: 'refused', reason: 'overtaken' })
    log.command(9)
    expect(log.ran).toEqual(['s/5', 's/9'])
  })

  it('once a client acknowledges responses up to a sequence number, its session rejects commands with lower numbers, even commands that never ran', () => {
    const log = new Log()
    log.open()
    log.command(1)
    expect(log.command(7, { acknowledged: 5 })).toMatchObject({ type: 'answered' })
    expect(log.command(4)).toEqual({ type: 'refused', reason: 'acknowledged' })
  })

  it('a session expires when entry timestamps show it idle for longer than its TTL, and runs no command afterwards (H72)', () => {
    const log = new Log()
    log.open('s', 100)
    log.command(1)
    log.time += 100
    expect(log.command(2)).toMatchObject({ type: 'answered' })
    log.time += 101
    expect(log.command(1)).toEqual({ type: 'refused', reason: 'expired' })
    expect(log.command(3)).toEqual({ type: 'refused', reason: 'expired' })
    expect(log.ran).toEqual(['s/1', 's/2'])
  })

  it('a client session reopened under the same id after expiry starts empty, and rejects commands sent in the expired session', () => {
    const log = new Log()
    log.open()
    log.command(1)
    log.time += 1_000
    const again = log.open()
    expect(again).toMatchObject({ type: 'opened', lastSequence: 0 })
    expect(log.command(1)).toEqual({ type: 'refused', reason: 'expired' })
    expect(log.ran).toEqual(['s/1'])
  })

  it('a request to resume a client session succeeds only if its openedAt log index matches a live session, and never creates a new session', () => {
    const log = new Log()
    log.open()
    expect(log.open('s', 100, 1)).toMatchObject({ type: 'opened', openedAt: 1 })
    expect(log.open('s', 100, 2)).toEqual({ type: 'refused', reason: 'expired' })
    log.time += 1_000
    expect(log.open('s', 100, 1)).toEqual({ type: 'refused', reason: 'expired' })
    expect(log.open('other', 100, 5)).toEqual({ type: 'refused', reason: 'expired' })
    expect(log.open()).toMatchObject({ type: 'opened', openedAt: 6 })
    expect(log.open('s', 100, 1)).toEqual({ type: 'refused', reason: 'expired' })
  })

  it('a request to close a client session is ignored unless its openedAt matches the log index at which the session was opened', () => {
    const log = new Log()
    log.open()
    log.close('s', 7)
    expect(log.command(1)).toMatchObject({ type: 'answered' })
    log.close()
    expect(log.command(2)).toEqual({ type: 'refused', reason: 'expired' })
    expect([log.table.size, log.table.bytes]).toEqual([0, 0])
  })

  it('a command for a session that was never opened is rejected as expired', () => {
    expect(new Log().command(1)).toEqual({ type: 'refused', reason: 'expired' })
  })
})

describe('SessionTable limits', () => {
  it('a session with MAX_ANSWERS cached responses rejects commands until some are acknowledged', () => {
    const log = new Log()
    log.open()
    for (let sequence = 1; sequence <= MAX_ANSWERS; sequence++) log.command(sequence)
    expect(log.command(MAX_ANSWERS + 1)).toEqual({ type: 'refused', reason: 'answersFull' })
    expect(log.command(MAX_ANSWERS + 1, { acknowledged: 1 })).toMatchObject({ type: 'answered' })
    expect(log.ran).toHaveLength(MAX_ANSWERS + 1)
  })

  it('a session rejects new commands when its cached responses reach MAX_ANSWER_BYTES', () => {
    const log = new Log()
    log.open()
    log.command(1, { bytes: MAX_ANSWER_BYTES })
    expect(log.command(2)).toEqual({ type: 'refused', reason: 'answersFull' })
    expect(log.command(1)).toMatchObject({ type: 'answered' })
  })

  it('a full SessionTable rejects new sessions until some have expired', () => {
    const log = new Log()
    const count = MAX_TABLE_BYTES / MAX_ANSWER_BYTES
    for (let at = 0; at < count; at++) {
      log.open(`${at}`)
      log.command(1, { id: `${at}`, openedAt: 2 * at + 1, bytes: MAX_ANSWER_BYTES })
    }
    expect(log.open('other')).toEqual({ type: 'refused', reason: 'tableFull' })
    expect(log.command(2, { id: '0', openedAt: 1 })).toMatchObject({ type: 'refused' })
    log.time += 1_000
    expect(log.open('other')).toMatchObject({ type: 'opened' })
    expect(log.table.bytes).toBeLessThan(MAX_TABLE_BYTES)
  })

  it('SessionTable evicts a few expired sessions per entry, and releases all their bytes', () => {
    const log = new Log()
    for (let at = 0; at < 100; at++) log.open(`${at}`, at % 2 === 0 ? 10 : 100_000)
    log.time += 50
    for (let at = 0; at < 100; at++) log.command(1, { id: '1', openedAt: 2 })
    expect(log.table.size).toBe(50)
    log.time += 1_000_000
    for (let at = 0; at < 50; at++) log.command(1)
    expect([log.table.size, log.table.bytes]).toEqual([0, 0])
  })

  // Hazard: H71
  it('a client session table restored from a snapshot accepts and rejects the same commands as the original table', () => {
    const whole = new Log()
    const restored = new Log()
    for (const log of [whole, restored]) {
      for (let at = 0; at < 20; at++) log.open(`${at}`, 10 * at)
      for (let at = 0; at < 5; at++) log.command(at + 1, { id: `${at}`, openedAt: at + 1 })
    }
    restored.table.replace(restored.table.capture())
    for (const log of [whole, restored]) log.time += 60
    const stepsOf = (log: Log) =>
      Array.from({ length: 20 }, (_, at) => log.command(3, { id: `${at}`, openedAt: at + 1 }))
    expect(stepsOf(restored)).toEqual(stepsOf(whole))
    expect(restored.table.capture()).toEqual(whole.table.capture())
  })

  it('a captured SessionTable snapshot is not changed by later commands', () => {
    const log = new Log()
    for (const id of ['a', 'b']) log.open(id)
    for (const sequence of [1, 2]) log.command(sequence, { id: 'a' })
    const snapshot = log.table.capture()
    const before = structuredClone(snapshot)
    log.time += 1
    log.command(3, { id: 'a', acknowledged: 1 })
    log.command(4, { id: 'a', acknowledged: 3 })
    log.open('b')
    expect(structuredClone(snapshot)).toEqual(before)
    expect(log.table.capture()).toMatchObject([
      { id: 'a', acknowledged: 3, lastSequence: 4, answers: [{ sequence: 4 }], activeAt: log.time },
      { id: 'b', activeAt: log.time },
    ])
  })

  it('reopening an expired session does not change the order in which sessions are checked for expiry', () => {
    const log = new Log()
    for (const id of ['a', 'b', 'c', 'd', 'e']) log.open(id, id === 'c' ? 10 : 10_000)
    const order = () => log.table.capture().map(({ id }) => id)
    expect(order()).toEqual(['b', 'd', 'c', 'a', 'e'])
    log.time += 50
    // This entry sweeps the first two sessions.
    log.open('c')
    expect(order()).toEqual(['c', 'a', 'e', 'b', 'd'])
  })
})

describe('SessionTable.usedBytes', () => {
  const SESSION_BYTES = 256
  const HOUR_MS = 3_600_000

  function withSessions(count: number, ttlMs: number): Log {
    const log = new Log()
    for (let added = 0; added < count; added++) log.open(`s${added}`, ttlMs)
    return log
  }

  it('one reading checks no more sessions in a table of 20,000 than in one of 2,000, and leaves the table as it is', () => {
    const [small, large] = [2_000, 20_000].map((count) => {
      const log = withSessions(count, 100)
      const before = log.table.capture()
      log.expiryChecks = 0
      log.table.usedBytes(HOUR_MS)
      expect(log.table.capture()).toEqual(before)
      return log.expiryChecks
    })
    expect(large).toBe(small)
  })

  it.each([1_023, 1_024, 1_025, 5_000])(
    'readings of an idle table of %i expired sessions fall to 0 and stay there',
    (count) => {
      const { table } = withSessions(count, 100)
      expect(table.usedBytes(1_000)).toBe(count * SESSION_BYTES)
      const readings = Array.from({ length: 20 }, () => table.usedBytes(HOUR_MS))
      expect(readings).toEqual(readings.toSorted((a, b) => b - a))
      expect(readings.slice(10)).toEqual(Array(10).fill(0))
    },
  )

  it.each([10, 3_000])(
    'a reading does not subtract any of %i expired sessions again after their deletion',
    { tags: 'slow' },
    (count) => {
      const log = withSessions(count, 100)
      log.time += 1_000
      for (let added = 1; added <= count; added++) {
        log.open(`live${added}`, HOUR_MS)
        for (let call = 0; call < 4; call++) {
          expect(log.table.usedBytes(log.time)).toBeGreaterThanOrEqual(added * SESSION_BYTES)
        }
        expect(log.table.usedBytes(log.time)).toBe(added * SESSION_BYTES)
      }
    },
  )

  it('a reading is at the limit exactly as long as retries are refused before they reach the expired sessions', () => {
    const log = withSessions(500, HOUR_MS)
    log.open('large', 100)
    log.command(1, { id: 'large', openedAt: 501, bytes: MAX_TABLE_BYTES })
    log.time += 1_000
    const attempts = Array.from({ length: 10 }, (_, attempt) => ({
      readsFull: log.table.usedBytes(log.time) >= MAX_TABLE_BYTES,
      isRefused: log.open(`new${attempt}`).type === 'refused',
    }))
    expect([attempts[0]!.isRefused, attempts[9]!.isRefused]).toEqual([true, false])
    expect(attempts.filter(({ readsFull, isRefused }) => readsFull !== isRefused)).toEqual([])
  })
})

it("a closed session that a snapshot still holds doesn't keep its neighbor in memory", () => {
  const log = new Log()
  log.open('a')
  log.open('b')
  const closed = log.table.capture().find(({ id }) => id === 'a')
  log.close('a', 1)
  expect((closed as LiveSession).next).toBe(closed)
})
