// The level profile's checks of calls against its model, on logs that are written by hand.
import { describe, expect, it } from 'vitest'
import { type Action, encodeBatch, WRITE, writeCommand } from '../../src/abstract-level/write-command.js'
import { LevelLedger } from '../tools/src/level-profile/level-ledger.js'
import type { Edit } from '../tools/src/level-profile/level-model.js'

const database = 'shop'

function createLedger() {
  const failed: string[] = []
  const world = { invariants: { fail: (check: string) => void failed.push(check) }, coverage: { count() {} } }
  const ledger = new LevelLedger(world as never, 1_000)
  const batchOf = (edits: readonly Edit[]) => ({
    conditions: [],
    writes: edits.map(([key, value]) => [`${database}\0${key}`, value === null ? null : Buffer.from(value)] as const),
  })
  const log = (edits: readonly Edit[], timestamp = 0, action: Action = WRITE) => {
    const entry = { index: ledger.log.lastIndex + 1, term: 1, timestamp }
    ledger.log.expectedOf(writeCommand([encodeBatch(batchOf(edits))], action), entry)
    return entry
  }
  const begin = (...writes: Edit[]) => ledger.begin({ type: 'write', database, conditions: [], writes })
  const write = (edit: Edit, timestamp = 0) => {
    const call = begin(edit)
    log([edit], timestamp)
    ledger.end(call, 'ok', true)
  }
  /** Returns the checks that fail if a read of `a` returns this value. */
  const read = (value: string | null) => {
    ledger.end(ledger.begin({ type: 'read', database, keys: ['a'] }), 'ok', [['a', value]])
    return failed.splice(0)
  }
  return { ledger, failed, batchOf, log, begin, write, read }
}

describe("the level profile's ledger", () => {
  it('a read may miss a write in flight, but not once another read has seen it', () => {
    const { log, begin, write, read } = createLedger()
    write(['a', '1'])
    begin(['a', '2'])
    log([['a', '2']])
    expect([read(null), read('1'), read('2'), read('1')]).toEqual([['linearizability'], [], [], ['linearizability']])
  })

  it('a read may see a large write only from its commit on', () => {
    const { log, begin, read } = createLedger()
    begin(['a', '1'], ['b', '2'])
    log([['a', '1']], 0, { type: 'stage', id: 0, offset: 0 })
    log([['b', '2']], 0, { type: 'stage', id: 1, offset: 1 })
    const early = read('1')
    log([], 0, { type: 'commit', id: 1, offset: 2 })
    expect([early, read('1')]).toEqual([['linearizability'], []])
  })

  it('a key must be visible until an entry has its time, and a tick may delete it only then', () => {
    const { ledger, failed, batchOf, log, write, read } = createLedger()
    write(['a', '1', 100])
    write(['b', '2', 101], 99)
    expect([read(null), read('1')]).toEqual([['linearizability'], []])
    write(['c', '3'], 100)
    expect([read('1'), read(null)]).toEqual([['linearizability'], []])
    ledger.log.onTick(log([], 100, { type: 'tick' }), batchOf([['a', null]]).writes)
    expect(failed).toEqual([])
    ledger.log.onTick(log([], 100, { type: 'tick' }), batchOf([['b', null]]).writes)
    expect(failed).toEqual(['expires-on-time'])
  })

  it.each([
    [['a', 'b'], []],
    [['a'], ['linearizability']],
  ])('a clear of the keys a and b that deletes %j fails the checks %j', (deleted, checks) => {
    const { ledger, failed, log, write } = createLedger()
    for (const key of ['a', 'b']) write([key, key])
    const call = ledger.begin({ type: 'clear', database, range: {} })
    log(deleted.map((key) => [key, null]))
    ledger.end(call, 'ok', true)
    ledger.check()
    expect(failed).toEqual(checks)
  })

  it.each([
    ['unknown', []],
    ['rejected', ['call-count']],
  ] as const)('a write that is applied after it ended as %s fails the checks %j', (outcome, checks) => {
    const { ledger, failed, log, begin } = createLedger()
    ledger.end(begin(['a', '1']), outcome)
    log([['a', '1']])
    ledger.check()
    expect(failed).toEqual(checks)
  })
})
