// The change feed of a ReplicatedLevel: what it yields, when it ends, and the gaps that it reports.
import { LevelState } from 'helios-raft/abstract-level'
import { describe, expect, it } from 'vitest'
import { Driver, gate, turn } from '../../support/level-driver.js'
import { errorOf } from '../../support/test-cluster.js'

const JSON_VALUES = { valueEncoding: 'json' }

async function cursorOf(driver: Driver): Promise<string> {
  const db = driver.level()
  await db.open()
  return db.snapshot().cursor()
}

describe('the change feed', () => {
  it('a change feed yields every later change to its database, from any writer, until the database closes', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const writer = driver.level()
    await writer.put('early', '0')
    // The feed starts the database's history, which takes entry 2.
    const feed = db.changes()
    await writer.batch().put('a', '1').del('early').write()
    await driver.level('other').put('b', '2')
    await writer.put('c', '3')
    expect([(await feed.next()).value, (await feed.next()).value]).toEqual([
      {
        index: 3,
        cursor: expect.any(String),
        operations: [
          { type: 'put', key: 'a', value: '1' },
          { type: 'del', key: 'early' },
        ],
      },
      { index: 5, cursor: expect.any(String), operations: [{ type: 'put', key: 'c', value: '3' }] },
    ])
    const waiting = feed.next()
    await db.close()
    expect(await waiting).toEqual({ done: true, value: undefined })
  })

  it("a sublevel's change feed decodes only that sublevel's keys, and ends when its signal is aborted", async () => {
    const driver = await Driver.open()
    const db = driver.level()
    const sublevel = db.sublevel<string, number>('counts', JSON_VALUES)
    const controller = new AbortController()
    const feed = db.changes({ sublevel, signal: controller.signal })
    const undecodable = db.changes(JSON_VALUES)
    await db.put('text', 'no JSON')
    await sublevel.put('a', 1)
    expect((await feed.next()).value).toEqual({
      index: driver.index,
      cursor: expect.any(String),
      operations: [{ type: 'put', key: 'a', value: 1 }],
    })
    expect(await errorOf(undecodable.next())).toMatchObject({ code: 'LEVEL_DECODE_ERROR' })
    const waiting = feed.next()
    controller.abort()
    expect((await waiting).done).toBe(true)
  })

  it('return() ends a change feed that is waiting for a change or for a majority', async () => {
    const driver = await Driver.open()
    driver.beforeBarrier = () => gate().opened
    for (const after of ['0-0', '99-0']) {
      const feed = driver.level().changes({ after })
      const waiting = feed.next()
      await turn()
      await feed.return()
      expect((await waiting).done).toBe(true)
    }
  })

  it("a change feed reports a gap exactly when its next change was evicted, and can resume from a read snapshot's cursor", async () => {
    const driver = await Driver.open(new LevelState({ feedBytes: 600 }))
    const db = driver.level('db', { retentionBytes: 0 })
    await db.put('a', '')
    const first = await db.snapshot().cursor()
    for (const key of ['b', 'c']) await db.put(key, '')
    expect((await db.changes({ after: first }).next()).value).toMatchObject({ operations: [{ key: 'b' }] })
    expect(await errorOf(db.changes({ after: '0-0' }).next())).toMatchObject({ code: 'LEVEL_FEED_GAP' })
    const after = await db.snapshot().cursor()
    await db.put('d', '')
    expect((await db.changes({ after }).next()).value).toMatchObject({ operations: [{ key: 'd' }] })
    expect(driver.state.stats().feedGaps).toBe(1)
  })

  it("a change feed reports a gap after a restore or restart that skipped changes, and for a cursor beyond the cluster's log", async () => {
    const driver = await Driver.open()
    const leader = await Driver.open()
    const db = driver.level()
    const waiting = errorOf(db.changes().next())
    await leader.level().put('a', '1')
    await driver.restoreFrom(leader)
    expect(await waiting).toMatchObject({ code: 'LEVEL_FEED_GAP' })
    await driver.reopen()
    for (const after of ['0-0', '99-0']) {
      expect(await errorOf(db.changes({ after }).next())).toMatchObject({ code: 'LEVEL_FEED_GAP' })
    }
    const after = await cursorOf(leader)
    await db.put('b', '2')
    expect((await db.changes({ after }).next()).value).toMatchObject({ operations: [{ key: 'b' }] })
  })

  it('a change feed reports a gap for a cursor whose index was reused for another write, as after restoring a backup', async () => {
    const lost = await Driver.open()
    const restored = await Driver.open()
    for (const driver of [lost, restored]) await driver.level().put('in the backup', '')
    const common = await cursorOf(lost)
    await lost.level().put('lost', '')
    for (const key of ['new', 'newer']) await restored.level().put(key, '')
    const db = restored.level()
    expect(await errorOf(db.changes({ after: await cursorOf(lost) }).next())).toMatchObject({ code: 'LEVEL_FEED_GAP' })
    const { cursor } = (await db.changes({ after: common }).next()).value!
    expect((await db.changes({ after: cursor }).next()).value).toMatchObject({ operations: [{ key: 'newer' }] })
    expect(() => db.changes({ after: 2 as never })).toThrow(/give the cursor/)
  })
})
