// Tests when states on disk commit, and how a node handles a failed commit or a damaged state.
import { buffer } from 'node:stream/consumers'
import { RaftError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import {
  COMMIT_BYTES,
  COMMIT_INTERVAL_MS,
  DISK_RULES,
  MAX_REPLAYABLE_ENTRIES,
} from '../../../../src/node/rules/disk-rules.js'
import type { NodeOpenContext } from '../../../../src/node/states-on-disk/open-context.js'
import { committedIndex, DiskCluster, gate } from './disk-cluster.js'

describe('commits of states on disk', () => {
  it('a state on disk that has changed is committed once per commit interval, at the applied index, and an unchanged state is not committed', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    await cluster.add(a, 'x', 1)
    const { index } = await cluster.add(a, 'x', 2)
    await cluster.clock.run(COMMIT_INTERVAL_MS / 2)
    expect(a.x.commits).toEqual([])
    await cluster.clock.run(10 * COMMIT_INTERVAL_MS)
    expect([a.x.commits.map((commit) => commit.index), a.y.commits, cluster.disk().x.total]).toEqual([[index], [], 3])
    expect(a.node.status().statesOnDisk).toEqual([
      { name: 'x', committedIndex: index, commitMs: 0 },
      { name: 'y', committedIndex: 0, commitMs: 0 },
    ])
  })

  it('during a slow commit of a state on disk, applying pauses after COMMIT_BYTES of commands, and the status names the commit as the cause', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    const slow = gate()
    a.x.onCommit = slow.wait
    await cluster.add(a, 'x', 1)
    await cluster.until(() => a.x.commits.length === 1)
    for (let count = 0; count < 8; count++) await cluster.add(a, 'x', new Uint8Array(COMMIT_BYTES / 8))
    const held = a.node.propose({ part: 'x', command: 1 }, { timeoutMs: 60_000 })
    await cluster.until(() => a.node.status().explanation !== null)
    expect([a.x.total, a.x.commits.length, committedIndex(a, 'x')]).toEqual([9, 1, 0])
    expect(a.node.status().explanation).toMatch(/for a state on disk to finish its commit/)
    expect(cluster.lines).toContain('Slow commit of a state on disk, still in progress')
    slow.release()
    expect((await cluster.settled(held)).result).toBe(10)
  })

  it('a state on disk that reports COMMIT_BYTES of buffered writes is committed without waiting for the interval', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    a.x.onApply = async () => (a.x.context as NodeOpenContext).reportBuffered?.(COMMIT_BYTES)
    const { index } = await cluster.add(a, 'x', 1)
    await cluster.clock.run(COMMIT_INTERVAL_MS / 10)
    expect(a.x.commits.map((commit) => commit.index)).toEqual([index])
  })

  it('a failed commit of a state on disk stops the node and is not retried, and a restart loses nothing', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    a.x.onCommit = () => Promise.reject(Object.assign(new Error('no space'), { code: 'ENOSPC' }))
    await cluster.add(a, 'x', 5)
    await cluster.until(() => a.fatal.length > 0)
    expect(a.node.status().failure).toEqual({ code: 'RAFT_STORAGE', systemCode: 'ENOSPC' })
    expect(a.fatal[0]?.message).toMatch(/the state 'x' on disk could not commit index \d+: no space/)
    await cluster.stop(a)
    expect(a.x.calls).toEqual(['open', 'commit', 'close'])
    expect(await cluster.totals(await cluster.start())).toEqual([5, 0, 0])
  })

  it("a clean stop commits a state's remaining changes to disk, and then closes the state", async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    await cluster.add(a, 'x', 5)
    await cluster.stop(a)
    expect([a.x.calls, cluster.disk().x.total]).toEqual([['open', 'commit', 'close'], 5])
  })

  it('stopping a node during an asynchronous apply commits nothing to disk, because the entry is only partly applied', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    await cluster.add(a, 'x', 5)
    a.x.onApply = gate().wait
    a.node.propose({ part: 'x', command: 1 }).catch(() => undefined)
    await cluster.until(() => a.x.total === 6)
    await cluster.stop(a)
    expect(a.x.commits).toEqual([])
    expect(await cluster.totals(await cluster.start())).toEqual([6, 0, 0])
  })

  it('a state on disk commits none of the changes of an apply that throws', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    await cluster.add(a, 'x', 5)
    a.x.onApply = () => Promise.reject(new Error('a bug'))
    await expect(cluster.add(a, 'x', 1)).rejects.toThrow()
    await cluster.stop(a)
    expect([a.fatal[0]?.code, a.x.commits]).toEqual(['RAFT_STATE_MACHINE', []])
  })

  it('the records of disk commits (receipts) are kept for up to MAX_REPLAYABLE_ENTRIES entries while the uncompacted log could replace a damaged snapshot', () => {
    const keptAfter = (snapshotIndex: number, isLogComplete: boolean) =>
      DISK_RULES.receiptsKeptAfter({ snapshotIndex, appliedIndex: snapshotIndex + 5, isLogComplete, resultBytes: 0 })
    const limit = MAX_REPLAYABLE_ENTRIES
    expect([keptAfter(7, false), keptAfter(limit, true), keptAfter(limit + 1, true)]).toEqual([7, 0, limit + 1])
  })

  it('the records of disk commits (receipts) from before a checkpoint are deleted, and the newest record is kept', async () => {
    const cluster = new DiskCluster(['a'], { snapshot: { trailingEntries: 0 } })
    const a = await cluster.start()
    for (const amount of [1, 2]) await cluster.addDurably(a, 'x', amount)
    await cluster.settled(a.node.takeSnapshot())
    const index = await cluster.addDurably(a, 'x', 3)
    expect([...cluster.disk().x.receipts.keys()]).toEqual([index])
  })
})

describe('a state on disk that turns out to be damaged', () => {
  const coded = (code: string, more = {}) => Object.assign(new Error('bad block'), { code, ...more })
  const damage = new RaftError('RAFT_CORRUPTION', 'bad block')

  it.each([
    ['apply, reported by the application', 'onApply', damage],
    ['apply, reported by LevelDB', 'onApply', new Error('get failed', { cause: coded('LEVEL_CORRUPTION') })],
    ['apply, reported by node:sqlite', 'onApply', coded('ERR_SQLITE_ERROR', { errcode: 779 })],
    ['commit', 'onCommit', damage],
    ['snapshot', 'onSnapshot', damage],
    ['a query', null, damage],
  ] as const)(
    'corruption of a state on disk stops the node and prevents a restart (found in %s)',
    async (_, hook, error) => {
      const cluster = new DiskCluster()
      const a = await cluster.start()
      await cluster.addDurably(a, 'x', 1)
      if (hook === null) a.x.context?.reportCorruption(error)
      else {
        a.x[hook] = () => {
          throw error
        }
        await cluster.add(a, 'x', 1).catch(() => undefined)
        if (hook === 'onSnapshot') await cluster.settled(buffer(a.node.backup())).catch(() => undefined)
      }
      await cluster.until(() => a.fatal.length > 0)
      expect(a.fatal).toMatchObject([
        { code: 'RAFT_CORRUPTION', message: expect.stringContaining("the state 'x' on disk is damaged") },
      ])
      const next = cluster.make()
      await expect(next.node.start()).rejects.toMatchObject({
        code: 'RAFT_CORRUPTION',
        message: expect.stringMatching(
          /when this node last ran, the state 'x' on disk is damaged .*LevelState.* delete .*damaged-state/,
        ),
      })
      expect(next.x.calls).toEqual([])
    },
  )

  it("the progress that a state on disk reports while it opens is logged with the node's id and the state's name", async () => {
    const lines: unknown[] = []
    const logger = { debug() {}, info: (...line: unknown[]) => lines.push(line), warn() {}, error() {} }
    const a = await new DiskCluster().start('a', { logger })
    ;(a.x.context as NodeOpenContext).logProgress?.({ doneBytes: 1 }, 'Checking')
    expect(lines.at(-1)).toEqual([{ node: 'a', state: 'x', doneBytes: 1 }, 'Checking'])
  })

  it('an SQLite constraint error is reported as a state machine failure, not as corruption, and the node can restart', async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start()
    a.x.onApply = () => Promise.reject(coded('ERR_SQLITE_ERROR', { errcode: 1555 }))
    await cluster.add(a, 'x', 1).catch(() => undefined)
    await cluster.stop(a)
    expect(a.fatal[0]?.code).toBe('RAFT_STATE_MACHINE')
    expect(await cluster.totals(await cluster.start())).toEqual([1, 0, 0])
  })
})
