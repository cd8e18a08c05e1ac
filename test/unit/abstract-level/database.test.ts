// Tests what ReplicatedLevel adds to abstract-level: ordering, conditional writes, limits and errors.
import { readdirSync } from 'node:fs'
import { jsonCodec, MemoryNetwork, memoryStorage, RaftError, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { Level } from 'level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { storeOfState } from '../../../src/abstract-level/state/level-state.js'
import { errorOf } from '../../support/test-cluster.js'
import { Driver, gate, lower, turn } from '../../support/level-driver.js'

const JSON_VALUES = { valueEncoding: 'json' }
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at)

describe('writes of a ReplicatedLevel', () => {
  it('concurrent ReplicatedLevel writes share a log entry and keep their order', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.open()
    await Promise.all(numbers(100).map((at) => db.put('key', String(at))))
    expect([driver.proposals, await db.get('key')]).toEqual([1, '99'])
  })

  it('ReplicatedLevel splits a group of writes that exceeds commandBytes, and refuses only a write that is too large by itself', async () => {
    const driver = await Driver.open()
    driver.commandBytes = 100
    const db = driver.level()
    const writes = numbers(20).map((at) => db.put(`k${at}`, 'x'.repeat(at === 7 ? 100 : 10)))
    const results = await Promise.allSettled(writes)
    expect(results.flatMap((result, at) => (result.status === 'rejected' ? at : []))).toEqual([7])
    expect(await errorOf(writes[7]!)).toMatchObject({
      code: 'LEVEL_TOO_LARGE',
      outcome: 'rejected',
      message: expect.stringContaining('limits.commandBytes'),
    })
    expect(await db.keys().all()).toHaveLength(19)
  })

  it.each([1, 2])(
    "ReplicatedLevel doesn't resend a group of %i writes that was reported as too large but may have been applied",
    async (count) => {
      const driver = await Driver.open()
      const db = driver.level()
      await db.open()
      driver.beforeProposal = () => Promise.reject(new RaftError('RAFT_TOO_LARGE', 'too large', { outcome: 'unknown' }))
      for (const error of await Promise.all(numbers(count).map(() => errorOf(db.put('key', ''))))) {
        expect(error).toMatchObject({ code: 'LEVEL_TOO_LARGE', outcome: 'unknown' })
      }
      expect(driver.proposals).toBe(1)
    },
  )

  it("ReplicatedLevel doesn't send the rest of a split group of writes after its first part times out", async () => {
    const driver = await Driver.open()
    driver.commandBytes = 100
    driver.beforeProposal = () => Promise.reject(new RaftError('RAFT_TIMEOUT', 'no answer', { outcome: 'unknown' }))
    const db = driver.level()
    const errors = await Promise.all(['a', 'b'].map((key) => errorOf(db.put(key, 'x'.repeat(50)))))
    expect([errors.map(({ outcome }) => outcome), driver.proposals]).toEqual([['unknown', 'rejected'], 1])
  })

  it('after a timeout, a ReplicatedLevel write has an unknown outcome only if it was sent', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const { opened, open } = gate()
    const cause = new RaftError('RAFT_TIMEOUT', 'it may or may not be applied', { outcome: 'unknown' })
    driver.beforeProposal = () => opened.then(() => Promise.reject(cause))
    const sent = errorOf(db.put('a', '1'))
    await turn()
    const queued = errorOf(db.put('b', '2'))
    open()
    expect(await sent).toMatchObject({ code: 'LEVEL_CONNECTION_LOST', outcome: 'unknown', retryable: false, cause })
    expect(await queued).toMatchObject({ code: 'LEVEL_CONNECTION_LOST', outcome: 'rejected', retryable: true })
    expect(await queued).toMatchObject({ message: expect.not.stringContaining(cause.message), cause })
    expect(driver.proposals).toBe(1)
  })

  it('ReplicatedLevel refuses and counts writes while its queue is full, and accepts them again once it has drained', async () => {
    lower('queuedBytes', 3 * (256 + 21))
    const driver = await Driver.open()
    const db = driver.level()
    await db.open()
    const results = await Promise.allSettled(numbers(4).map((at) => db.put(String(at), 'x')))
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled', 'rejected'])
    expect(results[3]).toMatchObject({ reason: { code: 'LEVEL_OVERLOADED', retryable: true } })
    expect(driver.state.stats().overloads).toBe(1)
    await db.put('3', 'x')
  })

  it("a ReplicatedLevel's data is unaffected when a caller modifies a buffer that it wrote or read", async () => {
    const db = (await Driver.open()).level<string, Buffer>('db', { valueEncoding: 'buffer' })
    await db.open()
    const given = Buffer.from('one')
    const written = db.put('key', given)
    given.fill(0)
    await written
    ;(await db.get('key'))!.fill(0)
    ;(await db.values().all())[0]!.fill(0)
    expect(String(await db.get('key'))).toBe('one')
  })

  it('ReplicatedLevel refuses a write to a sublevel of another database', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const other = driver.level('other')
    for (const sublevel of [other.sublevel('sub'), other as never]) {
      const written = db.transact(async () => [{ type: 'put', sublevel, key: 'key', value: '' }])
      expect(await errorOf(written)).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    }
    expect(driver.proposals).toBe(0)
  })

  it("new ReplicatedLevel throws if the node's codec can't preserve byte arrays", () => {
    const lossy = { encode: (value: unknown) => Buffer.from(JSON.stringify(value)), decode: jsonCodec.decode }
    const open = (codec: typeof jsonCodec | undefined, part?: string) => () => {
      const machine = new LevelState()
      const transport = new MemoryNetwork().transport('a')
      const node = new RaftNode({ id: 'a', stateMachine: machine, transport, codec, ...memoryStorage() })
      return new ReplicatedLevel({ node, machine, part }, 'db')
    }
    for (const part of [undefined, 'data']) {
      for (const codec of [lossy, jsonCodec]) expect(open(codec, part)).toThrow(/codec can't carry/)
      expect(open(undefined, part)).not.toThrow()
    }
  })

  it('closing a ReplicatedLevel waits for pending writes and for a running clear', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const other = driver.level()
    await db.put('old', '1')
    driver.beforeProposal = turn
    const calls = [db.clear(), db.put('new', '2')]
    await db.close()
    expect(await other.keys().all()).toEqual(['new'])
    await Promise.all(calls)
  })

  it.each(['local', 'lease'] as const)(
    'a ReplicatedLevel with %s reads clears the keys that its node has yet to apply',
    async (consistency) => {
      const driver = await Driver.open()
      const db = driver.level('db', { consistency })
      await db.put('applied', '')
      driver.beforeBarrier = (level) => level === 'linearizable' && driver.level().put('acknowledged', '')
      await db.clear()
      expect([driver.proposals, await db.keys().all()]).toEqual([3, []])
    },
  )

  it('a ReplicatedLevel clear that fails after it has begun to delete reports an unknown outcome', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.put('key', '1')
    driver.beforeProposal = () => Promise.reject(new RaftError('RAFT_NO_LEADER', 'no leader'))
    expect(await errorOf(db.clear())).toMatchObject({ code: 'LEVEL_CONNECTION_LOST', outcome: 'unknown' })
  })
})

describe('reads of a ReplicatedLevel', () => {
  it("a ReplicatedLevel read shares another read's barrier only if it began before that barrier was requested", async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.open()
    const { opened, open } = gate()
    driver.beforeBarrier = () => opened
    const reads = [db.get('a'), db.has('b')]
    await turn()
    reads.push(db.get('c'))
    open()
    await Promise.all(reads)
    expect(driver.barriers).toBe(2)
  })

  it('ReplicatedLevel reads whose read barriers complete together share one LevelDB call, and each read gets its own values', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.batch(['a', 'b', 'c'].map((key) => ({ type: 'put', key, value: key.toUpperCase() })))
    await driver.commit()
    const getMany = vi.spyOn(storeOfState.get(driver.state)!, 'getMany')
    const { opened, open } = gate()
    driver.beforeBarrier = () => opened
    const reads: Promise<unknown>[] = [db.getMany(['c', 'missing']), db.get('a')]
    await turn()
    reads.push(db.get('b'))
    await turn()
    open()
    expect(await Promise.all(reads)).toEqual([['C', undefined], 'A', 'B'])
    expect([driver.barriers, getMany.mock.calls.length]).toEqual([2, 1])
  })

  it('a pending ReplicatedLevel read is unaffected by a later write on the same object, and delays only writes to the keys that it reads', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.put('key', 'old')
    const { opened, open } = gate()
    driver.beforeBarrier = () => opened
    const read = db.get('key')
    await db.put('other', 'new')
    const iterator = db.values({ lte: 'key' })
    const written = db.put('key', 'new')
    await turn()
    open()
    await written
    expect([await read, await iterator.all(), await db.get('key')]).toEqual(['old', ['old'], 'new'])
  })

  it('a pending ReplicatedLevel read is unaffected by a later write, even if a newer read of the same key has failed', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.put('key', 'old')
    const { opened, open } = gate()
    driver.beforeBarrier = () => opened
    const read = db.get('key')
    await turn()
    driver.beforeBarrier = () => Promise.reject(new RaftError('RAFT_OVERLOADED', 'too many reads'))
    expect(await errorOf(db.get('key'))).toMatchObject({ code: 'LEVEL_OVERLOADED' })
    const written = db.put('key', 'new')
    await turn()
    open()
    await written
    expect(await read).toBe('old')
  })

  it('an open ReplicatedLevel iterator keeps reading the old data after a restore, and the old database is deleted when it closes', async () => {
    const driver = await Driver.open()
    const leader = await Driver.open()
    const db = driver.level()
    await db.batch(numbers(40).map((at) => ({ type: 'put', key: `k${at}`, value: 'old' })))
    await driver.commit()
    const iterator = db.values()
    await iterator.next()
    await leader.level().put('k1', 'new')
    await driver.restoreFrom(leader)
    expect(await db.values().all()).toEqual(['new'])
    expect(await iterator.all()).toEqual(Array(39).fill('old'))
    await driver.state.disk.close()
    expect(readdirSync(driver.folder).sort()).toEqual(['current-db', 'db-1'])
  })

  it("a ReplicatedLevel iterator with a limit of 1 needs few LevelDB reads to skip many deletions that aren't on disk yet", async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.put('last', '')
    await driver.commit()
    await db.batch(numbers(500).map((at) => ({ type: 'del', key: `k${at}` })))
    const iterators = vi.spyOn(Level.prototype, 'iterator')
    onTestFinished(() => iterators.mockRestore())
    expect(await db.keys({ limit: 1 }).all()).toEqual(['last'])
    expect(iterators.mock.calls.length).toBeLessThanOrEqual(8)
  })

  it('ReplicatedLevel iterators and read snapshots that are aborted or closed while waiting for a majority leave no read view open', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const { opened, open } = gate()
    driver.beforeBarrier = () => opened
    await db.open()
    const controller = new AbortController()
    const reading = errorOf(db.iterator({ signal: controller.signal }).all())
    db.snapshot()
    await turn()
    controller.abort()
    expect(await reading).toMatchObject({ name: 'AbortError', code: 'LEVEL_ABORTED' })
    await db.close()
    open()
    await turn()
    expect(driver.state.stats().openViews).toBe(0)
  })

  it('at the limit of open iterators and read snapshots, ReplicatedLevel refuses new ones, while commands and Raft snapshots still work', async () => {
    lower('views', 2)
    const driver = await Driver.open()
    const db = driver.level()
    await db.put('key', 'value')
    const snapshots = [db.snapshot(), db.snapshot()]
    await Promise.all(snapshots.map((snapshot) => snapshot.cursor()))
    expect(await errorOf(db.keys().all())).toMatchObject({
      code: 'LEVEL_OVERLOADED',
      message: expect.stringContaining('close each'),
    })
    expect(driver.state.stats()).toMatchObject({ openViews: 2, overloads: 1 })
    await (await Driver.open()).restoreFrom(driver)
    await snapshots[0]!.close()
    expect(await db.keys().all()).toEqual(['key'])
  })

  it('ReplicatedLevel refuses new iterators once open read snapshots retain too many committed writes in memory', async () => {
    lower('viewBytes', 1_000)
    const driver = await Driver.open()
    const db = driver.level()
    await db.put('key', 'x'.repeat(1_000))
    const snapshot = db.snapshot()
    expect(await db.keys().all()).toEqual(['key'])
    await driver.commit()
    expect(await errorOf(db.keys().all())).toMatchObject({ code: 'LEVEL_OVERLOADED' })
    await snapshot.close()
    expect([await db.keys().all(), driver.state.stats().viewBytes]).toEqual([['key'], 0])
  })

  it('ReplicatedLevel reads fail with LEVEL_DATABASE_NOT_OPEN once the node has closed the state', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.put('key', 'value')
    const snapshot = db.snapshot()
    await snapshot.cursor()
    const feed = errorOf(db.changes().next())
    await driver.state.disk.close()
    for (const error of [await errorOf(db.get('key')), await errorOf(db.keys({ snapshot }).all()), await feed]) {
      expect(error).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' })
    }
  })
})

describe('conditional writes', () => {
  it.each([
    ['a short value', 'one', 'two'],
    ['a long value', 'x'.repeat(40), `${'x'.repeat(39)}y`],
    ['a missing key', undefined, ''],
    ['a deleted key', '', undefined],
  ])(
    'a conditional write changes nothing if %s has changed since it was read, and succeeds otherwise',
    async (_, before, after) => {
      const driver = await Driver.open()
      const db = driver.level()
      const set = (value?: string) => (value === undefined ? db.del('key') : db.put('key', value))
      await set(before)
      await driver.commit()
      const ifUnchanged = db.snapshot({ track: true })
      await db.get('key', { snapshot: ifUnchanged })
      await set(after)
      const attempts = [
        db.put('other', '1', { ifUnchanged }),
        db.del('key', { ifUnchanged }),
        db.batch([{ type: 'put', key: 'other', value: '1' }], { ifUnchanged }),
        db
          .batch()
          .put('other', '1')
          .write({ ifUnchanged } as never),
        db
          .batch()
          .put('other', '1', { ifUnchanged } as never)
          .write(),
        db.sublevel('sub').put('other', '1', { ifUnchanged } as never),
      ]
      for (const error of await Promise.all(attempts.map(errorOf))) {
        expect(error).toMatchObject({ code: 'LEVEL_CONFLICT', outcome: 'rejected' })
      }
      expect(await db.iterator().all()).toEqual(after === undefined ? [] : [['key', after]])
      await set(before)
      await db.put('other', '1', { ifUnchanged })
      expect(driver.state.stats().conflicts).toBe(attempts.length)
    },
  )

  it('ReplicatedLevel refuses range reads on a tracking read snapshot, and ifUnchanged with clear or with an untracked or foreign read snapshot', async () => {
    const db = (await Driver.open()).level()
    const foreign = (await Driver.open()).level()
    await Promise.all([db.open(), foreign.open()])
    const tracking = db.snapshot({ track: true })
    expect(await errorOf(db.keys({ snapshot: tracking }).all())).toMatchObject({ code: 'LEVEL_NOT_SUPPORTED' })
    expect(await errorOf(db.clear({ ifUnchanged: tracking } as never))).toMatchObject({ code: 'LEVEL_NOT_SUPPORTED' })
    for (const ifUnchanged of [db.snapshot(), foreign.snapshot({ track: true }), null as never]) {
      expect(await errorOf(db.put('key', 'value', { ifUnchanged }))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    }
  })

  it('concurrent ReplicatedLevel.update calls lose no increment, and need a linear number of attempts', async () => {
    const driver = await Driver.open()
    const db = driver.level<string, number>('db', JSON_VALUES)
    let attempts = 0
    const counts = await Promise.all(numbers(50).map(() => db.update('count', (count = 0) => (attempts++, count + 1))))
    expect(counts.sort((one, other) => one - other)).toEqual(numbers(50).map((at) => at + 1))
    expect([attempts, driver.state.stats().openViews]).toEqual([99, 0])
  })

  it('ReplicatedLevel.transact prevents write skew across sublevels', async () => {
    const db = (await Driver.open()).level()
    const left = db.sublevel('left')
    const right = db.sublevel('right')
    const claim = (own: typeof left, other: typeof left) =>
      db.transact(async (snapshot) =>
        (await other.has('claim', { snapshot })) ? [] : [{ type: 'put', sublevel: own, key: 'claim', value: '' }],
      )
    await Promise.all([claim(left, right), claim(right, left)])
    expect(await db.keys().all()).toHaveLength(1)
  })

  it("ReplicatedLevel.update uses a sublevel's encodings, and rejects a callback that returns undefined", async () => {
    const db = (await Driver.open()).level()
    const sublevel = db.sublevel<string, number>('counts', JSON_VALUES)
    expect(await db.update('a', (count = 1) => count + 1, { sublevel })).toBe(2)
    expect(await errorOf(db.update('a', () => undefined as never, { sublevel }))).toMatchObject({
      code: 'RAFT_INVALID_OPTION',
    })
    expect(await sublevel.get('a')).toBe(2)
  })

  it('ReplicatedLevel.update fails with LEVEL_CONFLICT when the key keeps changing for timeoutMs', async () => {
    const driver = await Driver.open()
    const db = driver.level('db', { timeoutMs: 20 })
    const rival = driver.level()
    const error = await errorOf(db.update('key', (value = '') => rival.put('key', `${value}x`).then(() => 'mine')))
    expect(error).toMatchObject({
      code: 'LEVEL_CONFLICT',
      retryable: true,
      message: expect.stringContaining('use a command'),
    })
  })
})

describe('new ReplicatedLevel', () => {
  const source = { node: { read() {} } as never, machine: new LevelState() }
  it.each([
    [[new LevelState(), 'db'], /cluster\.state\(name\), or \{ node, machine \}/],
    [[{ ...source, machine: {} }, 'db'], /needs a LevelState/],
    [[source, ''], /name of the database/],
    [[source, 'a\0b'], /without NUL/],
    [[source, 'x'.repeat(256)], /1 to 255/],
    [[source, 'db', { consistency: 'strong' }], /consistency is/],
    [[source, 'db', { timeoutMs: 0 }], /timeoutMs is 0/],
  ])('new ReplicatedLevel throws an error that names the invalid argument (case %#)', (words, message) => {
    expect(() => new ReplicatedLevel(...(words as [never, never]))).toThrow(message)
  })
})
