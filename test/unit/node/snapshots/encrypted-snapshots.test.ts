// A wrapper that encrypts the snapshots of a built-in store, whose digest is therefore not that of the content.
import { createHash } from 'node:crypto'
import { MemoryNetwork, MemorySnapshotStore, memoryStorage, type SnapshotStore, type StoredSnapshot } from 'helios-raft'
import { expect, it } from 'vitest'
import { computeDigest } from '../../../../src/node/snapshots/verified-read.js'
import { FileSnapshotStore } from '../../../../src/stores/files/file-snapshot-store.js'
import { collect } from '../../../../src/testing/suites/snapshot-fixture.js'
import { Counter } from '../../../support/counter.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { createRestarts } from '../replicated/restarts.js'

const invert = (bytes: Uint8Array): Uint8Array => Uint8Array.from(bytes, (byte) => ~byte)

function encrypted(store: SnapshotStore, digestOf: (stored: StoredSnapshot) => Uint8Array): SnapshotStore {
  const decrypted = (stored: StoredSnapshot): StoredSnapshot => ({
    meta: stored.meta,
    sizeBytes: stored.sizeBytes,
    digest: digestOf(stored),
    async *read(offset) {
      for await (const chunk of stored.read(offset)) yield invert(chunk)
    },
  })
  return {
    async create(meta) {
      const sink = await store.create(meta)
      return {
        get writtenBytes() {
          return sink.writtenBytes
        },
        write: (chunk) => sink.write(invert(chunk)),
        commit: async () => decrypted(await sink.commit()),
        abort: () => sink.abort(),
      }
    },
    latest: () => store.latest().then((stored) => stored && decrypted(stored)),
    close: () => store.close(),
  }
}

/** Restarts a node from its snapshot, makes a backup, and returns the total that a new member then has. */
async function totalOfNewMember(snapshotStore: SnapshotStore, storeOfMember: SnapshotStore): Promise<number> {
  const { start } = createRestarts()
  const options = { snapshotStore, snapshot: { trailingEntries: 0 } }
  const first = await start(new Counter(), options)
  await first.propose(7)
  await first.takeSnapshot()
  await first.propose(0)
  await first.stop()

  const network = new MemoryNetwork()
  const leader = await start(new Counter(), { ...options, transport: network.transport('a') })
  const counter = new Counter()
  const joining = { id: 'b', bootstrap: undefined, transport: network.transport('b'), snapshotStore: storeOfMember }
  const [member] = await Promise.all([
    start(counter, { ...memoryStorage(), ...joining }),
    leader.addMember({ id: 'b', address: 'b', suffrage: 'learner' }),
  ])
  const { value } = await member.read(() => counter.total)
  expect(member.status().snapshotIndex).toBeGreaterThan(0)
  await collect(leader.backup())
  return value
}

it("encrypted snapshots with their FileSnapshotStore's digest are restored, sent and backed up", {
  tags: 'slow',
}, async () => {
  const create = () => encrypted(new FileSnapshotStore({ directory: tempDirectory() }), ({ digest }) => digest)
  expect(await totalOfNewMember(create(), create())).toBe(7)
})

it('a snapshot with an empty digest is restored, backed up, and sent to a store that verifies it', async () => {
  const store = encrypted(new MemorySnapshotStore(), () => new Uint8Array())
  expect(await totalOfNewMember(store, new MemorySnapshotStore())).toBe(7)
})

it('hashing a snapshot that has no digest lets the event loop run, even if the store returns one large chunk at once', {
  tags: 'slow',
}, async () => {
  const content = new Uint8Array(4 * 2 ** 20).map((_, at) => at % 251)
  const snapshot = {
    async *read() {
      yield content
    },
  }
  let now = 0
  let turnCount = 0
  const schedule = (_: number, fire: () => void) => (turnCount++, setImmediate(fire), { cancel() {} })
  const clock = { now: () => (now += 10), wallTime: () => now, schedule }
  const digest = await computeDigest(snapshot as never, clock, new AbortController().signal)
  expect(Buffer.from(digest)).toEqual(createHash('sha256').update(content).digest())
  expect(turnCount).toBeGreaterThanOrEqual(4)
})
