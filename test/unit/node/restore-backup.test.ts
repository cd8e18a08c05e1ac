// Restoring a backup creates the first member of a new cluster. The restore is atomic, whatever is corrupt and wherever
// it crashes.
import { MemoryLogStore, type MemorySnapshotStore, memoryStorage, restoreBackup, type RaftStorage } from 'helios-raft'
import { beforeAll, describe, expect, it } from 'vitest'
import { BackupEncoder } from '../../../src/codec/backup-format.js'
import { backupOf, CrashingLogStore, CrashingSnapshotStore, CrashPlan, joined, stream } from './backup-helpers.js'
import { errorOf } from '../../support/test-cluster.js'
import { SingleNodeServer } from './single-node-server.js'

const member = { id: 'n', address: 'n:1', metadata: { zone: 'b' } }
type Stores = { readonly logStore: MemoryLogStore; readonly snapshotStore: MemorySnapshotStore }
const stores = (): Stores => memoryStorage() as Stores

let backup: Uint8Array
beforeAll(async () => {
  backup = await backupOf(7, 8, 9)
})

/** A node on restored stores, without a bootstrap list. */
const nodeOn = (held: Stores, options: object = {}) =>
  new SingleNodeServer({ id: 'n', bootstrap: undefined, ...options }, held)

async function isUntouched({ logStore, snapshotStore }: RaftStorage): Promise<boolean> {
  const log = await logStore.open()
  await logStore.close()
  return log.identity === null && log.hardState.currentTerm === 0 && (await snapshotStore.latest()) === null
}

describe('restoreBackup', () => {
  // Parity: H UserRestore
  it("restoreBackup creates a single voter that has the backup's state and continues from its index", async () => {
    const held = stores()
    const meta = await restoreBackup({ ...held, member, backup: stream(backup) })
    expect(meta).toMatchObject({ lastIncludedIndex: 4, lastIncludedTerm: 1, configurationIndex: 4 })
    expect(meta.lastIncludedTimestamp).toBeGreaterThan(1_700_000_000_000)
    expect(meta.configuration).toMatchObject({ members: [{ ...member, suffrage: 'voter' }], votersOutgoing: [] })
    const log = await held.logStore.open()
    expect(log).toMatchObject({
      firstIndex: 5,
      lastIndex: 4,
      previousTerm: 1,
      hardState: { currentTerm: 1, votedFor: null },
    })
    expect(log.identity).toMatchObject({ nodeId: 'n', bootCount: 0, storeId: meta.configuration.members[0]?.storeId })
    await held.logStore.close()
    const server = await nodeOn(held).start()
    expect(server.node.status()).toMatchObject({ role: 'leader', suffrage: 'voter', currentTerm: 2, snapshotIndex: 4 })
    expect(server.machine.values).toEqual([7, 8, 9])
    await server.propose(10)
    await server.restart()
    expect(server.machine.values).toEqual([7, 8, 9, 10])
    await server.node.stop()
  })

  it("restoreBackup generates a new bootstrap id and store id, and keeps the backup's cluster id unless another is given", async () => {
    const seen: { clusterId: string; nonce: string; storeId: string }[] = []
    for (const clusterId of [undefined, 'green']) {
      const held = stores()
      await restoreBackup({ ...held, member, backup: stream(backup), clusterId })
      seen.push((await held.logStore.open()).identity!)
    }
    const [own, given] = seen
    expect(own?.clusterId).toMatch(/^[0-9a-f]{16}$/)
    expect(given?.clusterId).toBe('green')
    for (const name of ['nonce', 'storeId'] as const) {
      expect(own?.[name]).toMatch(/^[0-9a-f]{32}$/)
      expect(own?.[name]).not.toBe(given?.[name])
    }
  })

  it('restoreBackup accepts chunks of any size, and an empty state', async () => {
    for (const pieceBytes of [1, 2, 13, backup.length]) {
      const meta = await restoreBackup({ ...stores(), member, backup: stream(backup, pieceBytes) })
      expect(meta.lastIncludedIndex).toBe(4)
    }
    const held = stores()
    await restoreBackup({ ...held, member, backup: stream(await backupOf()) })
    expect((await held.snapshotStore.latest())?.sizeBytes).toBe(0)
  })

  it('a restored node ignores a bootstrap list in its options', async () => {
    const held = stores()
    await restoreBackup({ ...held, member, backup: stream(backup) })
    const bootstrap = ['n', 'o'].map((id) => ({ id, address: `${id}:1` }))
    const server = await nodeOn(held, { bootstrap }).start()
    expect(server.node.status().configuration.members.map(({ id }) => id)).toEqual(['n'])
    expect(server.machine.values).toEqual([7, 8, 9])
    await server.node.stop()
  })
})

describe('a corrupt backup', () => {
  it('restoreBackup rejects a bit flip in any byte, reports the offset and leaves the stores untouched', {
    tags: 'slow',
  }, async () => {
    const held = stores()
    for (let at = 0; at < backup.length; at++) {
      const damaged = backup.slice()
      damaged[at]! ^= 1 << (at % 8)
      const error = await errorOf(restoreBackup({ ...held, member, backup: stream(damaged, 64) }))
      expect(error, `byte ${at}`).toMatchObject({ code: at === 4 ? 'RAFT_VERSION' : 'RAFT_CORRUPTION' })
      const place = Number(/byte (\d+)/.exec(error.message)?.[1])
      expect(place, `byte ${at}: ${error.message}`).toBeLessThanOrEqual(at)
      expect(await isUntouched(held)).toBe(true)
    }
    expect((await restoreBackup({ ...held, member, backup: stream(backup) })).lastIncludedIndex).toBe(4)
  })

  it('restoreBackup rejects a backup that is truncated at any point or has trailing bytes', {
    tags: 'slow',
  }, async () => {
    const held = stores()
    for (let length = 0; length < backup.length; length++) {
      const error = await errorOf(restoreBackup({ ...held, member, backup: stream(backup.subarray(0, length), 64) }))
      expect(error, `${length} bytes`).toMatchObject({
        code: 'RAFT_CORRUPTION',
        message: expect.stringMatching(/is cut off after/),
      })
    }
    const longer = joined([backup, Uint8Array.of(0)])
    const error = await errorOf(restoreBackup({ ...held, member, backup: stream(longer) }))
    expect(error.message).toMatch(new RegExp(`at byte ${backup.length}, record \\d+: more bytes follow`))
    expect(await isUntouched(held)).toBe(true)
  })

  it('restoreBackup rejects a backup whose records are each intact but are out of order, missing, repeated or taken from another backup', async () => {
    const meta = { lastIncludedIndex: 4, lastIncludedTerm: 1, lastIncludedTimestamp: 1, configurationIndex: 0 }
    const configuration = { members: [{ id: 'a', address: 'a:1', suffrage: 'voter' }], votersOutgoing: [] } as const
    const records = (...values: number[]): Uint8Array[] => {
      const encoder = new BackupEncoder()
      const begin = encoder.begin({ clusterId: '', meta: { ...meta, configuration } })
      const chunks = values.map((value) => encoder.chunk(Uint8Array.of(value)))
      return [begin, ...chunks, encoder.end()]
    }
    const [begin, one, two, end] = records(1, 2) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array]
    const other = records(3, 2)
    const refusals: [RegExp, Uint8Array[]][] = [
      [/record 2 is in its place/, [begin, two, one, end]],
      [/record 2 is in its place/, [begin, two, end]],
      [/record 3 is in its place/, [begin, one, end]],
      [/record 1 is in its place/, [begin, one, one, two, end]],
      [/does not match the SHA-256/, [begin, other[1]!, two, end]],
      [/has 1 chunks with 1 bytes, but its trailer says 1 with 2/, [begin, one, trailerOf(meta, configuration)]],
    ]
    const held = stores()
    expect(await restoreBackup({ ...stores(), member, backup: stream(joined([begin, one, two, end])) })).toMatchObject({
      lastIncludedIndex: 4,
    })
    for (const [message, parts] of refusals) {
      const error = await errorOf(restoreBackup({ ...held, member, backup: stream(joined(parts)) }))
      expect(error).toMatchObject({ code: 'RAFT_CORRUPTION', message: expect.stringMatching(message) })
    }
    expect(await isUntouched(held)).toBe(true)
  })
})

/** The trailer of a backup with one chunk of two bytes. */
function trailerOf(meta: object, configuration: object): Uint8Array {
  const encoder = new BackupEncoder()
  encoder.begin({ clusterId: '', meta: { ...meta, configuration } as never })
  encoder.chunk(Uint8Array.of(1, 2))
  return encoder.end()
}

describe('an interrupted restore', () => {
  it('a crash at any step of a restore leaves stores that are either complete or can be restored again', async () => {
    const whole = new CrashPlan()
    await restoreBackup({ ...crashing(whole), member, backup: stream(backup) })
    const steps = ['chunk', 'log hardState identity', 'commit', 'log resetTo']
    expect(whole.done).toEqual(steps)
    const outcomes: string[] = []
    for (let step = 0; step < 2 * steps.length; step++) {
      const plan = new CrashPlan()
      plan.crashesAt = step
      const held = crashing(plan)
      expect(await errorOf(restoreBackup({ ...held, member, backup: stream(backup) }))).toMatchObject({
        message: 'died',
      })
      plan.crashesAt = Number.POSITIVE_INFINITY
      const snapshot = await held.snapshotStore.latest()
      if (snapshot === null) await restoreBackup({ ...held, member, backup: stream(backup) })
      const again = await errorOf(restoreBackup({ ...held, member, backup: stream(backup) }))
      expect(again).toMatchObject({ code: 'RAFT_IDENTITY', message: expect.stringMatching(/restored here already/) })
      const server = await nodeOn(held).start()
      expect(server.machine.values).toEqual([7, 8, 9])
      await server.node.stop()
      outcomes.push(snapshot === null ? 'empty' : 'complete')
    }
    expect(outcomes.join(' ')).toBe(`${'empty '.repeat(5)}complete complete complete`)
  })

  it('a node refuses to start on an interrupted restore, and the restore can still be repeated', async () => {
    const plan = new CrashPlan()
    plan.crashesAt = 4
    const held = crashing(plan)
    await errorOf(restoreBackup({ ...held, member, backup: stream(backup) }))
    plan.crashesAt = Number.POSITIVE_INFINITY
    for (const bootstrap of [undefined, [{ id: 'n', address: 'n:1' }]]) {
      const error = await errorOf(nodeOn(held, { bootstrap }).start())
      expect(error).toMatchObject({ code: 'RAFT_IDENTITY', message: expect.stringMatching(/interrupted/) })
    }
    expect((await restoreBackup({ ...held, member, backup: stream(backup) })).lastIncludedIndex).toBe(4)
  })

  it('restoreBackup closes the stream and rethrows its error when the stream fails', async () => {
    let isReturned = false
    async function* broken(): AsyncGenerator<Uint8Array> {
      try {
        yield backup.subarray(0, 60)
        throw new Error('the line is down')
      } finally {
        isReturned = true
      }
    }
    const held = stores()
    expect(await errorOf(restoreBackup({ ...held, member, backup: broken() }))).toMatchObject({
      message: 'the line is down',
    })
    expect([isReturned, await isUntouched(held)]).toEqual([true, true])
  })
})

function crashing(plan: CrashPlan): Stores {
  return { logStore: new CrashingLogStore(plan), snapshotStore: new CrashingSnapshotStore(plan) }
}

describe('non-empty stores and invalid options', () => {
  it('restoreBackup rejects a store that belongs to a node, even with an empty log, and leaves it unchanged', async () => {
    const held = stores()
    const used = await new SingleNodeServer({ bootstrap: undefined }, held).start()
    await used.node.stop()
    const error = await errorOf(restoreBackup({ ...held, member, backup: stream(backup) }))
    expect(error).toMatchObject({ code: 'RAFT_IDENTITY', message: expect.stringMatching(/belongs to node 'a'/) })
    const log = await held.logStore.open()
    expect(log.identity).toMatchObject({ nodeId: 'a', bootCount: 1 })
  })

  it('restoreBackup rejects a non-empty snapshot store even if the log store is empty', async () => {
    const held = stores()
    await restoreBackup({ ...held, member, backup: stream(backup) })
    const error = await errorOf(
      restoreBackup({ ...held, logStore: new MemoryLogStore(), member, backup: stream(backup) }),
    )
    expect(error).toMatchObject({ code: 'RAFT_IDENTITY', message: expect.stringMatching(/snapshot of index 4: give/) })
  })

  it.each([
    [{ member: undefined }, /restoreBackup: undefined is not a member/],
    [{ member: { id: 'a b', address: 'n:1' } }, /'a b' is not a node id/],
    [{ member: { id: 'n', address: '' } }, /the address of 'n' is ''/],
    [{ member: { ...member, suffrage: 'learner' } }, /must be a voter/],
    [{ backup: new Uint8Array(3) }, /not an async iterable/],
    [{ clusterId: 'a b' }, /clusterId is 'a b'/],
    [{ logStore: undefined }, /logStore is missing/],
    [{ snapshotStore: undefined }, /snapshotStore is missing/],
    [{ directory: 'x' }, /unknown option of restoreBackup 'directory'/],
  ])('restoreBackup rejects %j before it opens a store', async (wrong, message) => {
    const held = stores()
    const error = await errorOf(restoreBackup({ ...held, member, backup: stream(backup), ...wrong } as never))
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION', message: expect.stringMatching(message) })
    expect(await isUntouched(held)).toBe(true)
  })

  it('restoreBackup rejects a stream whose chunks are not Uint8Array', async () => {
    async function* texts(): AsyncGenerator<never> {
      yield 'HRBK' as never
    }
    expect(await errorOf(restoreBackup({ ...stores(), member, backup: texts() }))).toMatchObject({
      code: 'RAFT_INVALID_OPTION',
      message: 'backup gave a string: give a stream of Uint8Array',
    })
  })
})
