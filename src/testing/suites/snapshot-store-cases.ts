// Conformance cases for SnapshotStore, one per rule of its contract. Sources: interfaces/snapshot-store.ts, hazards
// H53, H56, H60, H96, H119.
import { sha256 } from '../../codec/sha256.js'
import { type ConformanceCase, expectEqual, expectRejection, expectThat } from './conformance.js'
import {
  collect,
  contentOf,
  expectSame,
  expectSnapshot,
  metaAt,
  type SnapshotFixture,
  writeAll,
} from './snapshot-fixture.js'

type Case = ConformanceCase<SnapshotFixture>

const MIB = 1024 * 1024

const committing: readonly Case[] = [
  {
    name: 'a new store has no snapshot',
    body: async (fixture) => {
      const store = await fixture.open()
      expectEqual(await store.latest(), null, 'latest() of a new store')
      await store.close()
      await store.close()
    },
  },
  {
    name: 'nothing is visible until commit resolves',
    body: async (fixture) => {
      const store = await fixture.open()
      const content = contentOf(100_000, 1)
      const sink = await store.create(metaAt(10))
      expectEqual(sink.writtenBytes, 0, 'writtenBytes of a new sink')
      await writeAll(sink, content)
      expectEqual(sink.writtenBytes, 100_000, 'writtenBytes after 100,000 bytes')
      expectEqual(await store.latest(), null, 'latest() before the commit')
      await expectSnapshot(await sink.commit(), { index: 10, content, what: 'the result of commit' })
      await fixture.expectLatest(10, content, 'latest() after the commit')
    },
  },
  {
    name: 'an empty snapshot is valid and survives a crash',
    body: async (fixture) => {
      await fixture.open()
      await fixture.commit(3, new Uint8Array())
      await fixture.expectLatest(3, new Uint8Array(), 'an empty snapshot')
      await fixture.crash()
      await fixture.expectLatest(3, new Uint8Array(), 'an empty snapshot after a crash')
    },
  },
  {
    name: 'meta, content and digest survive a crash as soon as commit resolves', // H53
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(3 * MIB + 17, 2)
      await fixture.commit(2 ** 52, content)
      await fixture.crash()
      await fixture.expectLatest(2 ** 52, content, 'the snapshot after a crash')
    },
  },
  {
    name: 'after a crash before commit, the previous snapshot is still the latest', // H53
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(5000, 3)
      await fixture.commit(5, content)
      const sink = await fixture.store.create(metaAt(9))
      await writeAll(sink, contentOf(5000, 4))
      await fixture.crash()
      await fixture.expectLatest(5, content, 'latest() after a crash before the commit')
      const next = contentOf(10, 5)
      await fixture.commit(9, next)
      await fixture.expectLatest(9, next, 'the snapshot that was begun again')
    },
  },
  {
    name: 'abort leaves nothing, is idempotent, and does nothing after commit',
    body: async (fixture) => {
      const store = await fixture.open()
      const sink = await store.create(metaAt(4))
      await writeAll(sink, contentOf(1000, 1))
      await sink.abort()
      await sink.abort()
      expectEqual(await store.latest(), null, 'latest() after an abort')
      const content = contentOf(1000, 2)
      const second = await store.create(metaAt(4))
      await writeAll(second, content)
      await second.commit()
      await second.abort()
      await fixture.expectLatest(4, content, 'latest() after an abort that follows the commit')
    },
  },
  {
    name: 'one local and one received sink may be open at a time, and their bytes never mix', // H56
    body: async (fixture) => {
      const store = await fixture.open()
      const own = contentOf(90_000, 1)
      const other = contentOf(80_000, 2)
      const local = await store.create(metaAt(10))
      const received = await store.create(metaAt(20), { digest: sha256(other), sizeBytes: other.byteLength })
      for (let offset = 0; offset < 90_000; offset += 10_000) {
        await local.write(own.subarray(offset, offset + 10_000))
        if (offset < 80_000) await received.write(other.subarray(offset, offset + 10_000))
      }
      await local.commit()
      await fixture.expectLatest(10, own, 'the local snapshot')
      await received.commit()
      await fixture.expectLatest(20, other, 'the received snapshot')
    },
  },
]

const choosing: readonly Case[] = [
  {
    name: 'latest is the highest lastIncludedIndex, whatever the order of the commits', // H119
    body: async (fixture) => {
      await fixture.open()
      const newer = contentOf(2000, 1)
      const older = contentOf(3000, 2)
      const slow = await fixture.store.create(metaAt(10))
      await writeAll(slow, older)
      const fast = await fixture.store.create(metaAt(30), { digest: sha256(newer), sizeBytes: newer.byteLength })
      await writeAll(fast, newer)
      await fast.commit()
      await slow.commit()
      await fixture.expectLatest(30, newer, 'latest() after an older snapshot was committed')
      await fixture.crash()
      await fixture.expectLatest(30, newer, 'latest() after a crash')
      await fixture.commit(31, older)
      await fixture.expectLatest(31, older, 'latest() after a newer snapshot')
    },
  },
  {
    name: 'of two snapshots with the same index, latest is the one that was committed later',
    body: async (fixture) => {
      const store = await fixture.open()
      // Alternate between a full snapshot and a checkpoint, so that a store that picks the latest by size or digest
      // fails.
      const full = contentOf(3000, 1)
      const checkpoint = contentOf(100, 2)
      const received = await store.create(metaAt(10), { digest: sha256(full), sizeBytes: full.byteLength })
      await writeAll(received, full)
      await received.commit()
      for (const content of [checkpoint, full, checkpoint]) {
        await fixture.commit(10, content)
        await fixture.expectLatest(10, content, 'latest() after another commit at the same index, which must win')
        await fixture.crash()
        await fixture.expectLatest(10, content, 'the later of two commits at the same index, after a crash')
      }
    },
  },
  {
    name: 'indexes are compared as numbers, not as strings', // H83
    body: async (fixture) => {
      await fixture.open()
      for (const index of [9, 10, 99, 100, 2 ** 32 - 1, 2 ** 32, 2 ** 48]) {
        await fixture.commit(index, contentOf(100, index % 256))
        await fixture.expectLatest(index, contentOf(100, index % 256), `latest() after index ${index}`)
      }
      await fixture.restart()
      await fixture.expectLatest(2 ** 48, contentOf(100, 0), 'latest() after a restart')
    },
  },
  {
    name: 'read begins at any offset',
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(700_001, 6)
      const snapshot = await fixture.commit(8, content)
      for (const offset of [0, 1, 65_535, 262_144, 262_145, 700_000, 700_001]) {
        const found = await collect(snapshot.read(offset))
        expectSame(found, content.subarray(offset), `read(${offset})`)
      }
    },
  },
  {
    name: 'a running read stays valid after newer commits',
    body: async (fixture) => {
      const store = await fixture.open()
      const content = contentOf(2 * MIB, 7)
      await fixture.commit(5, content)
      const running = (await store.latest())?.read()[Symbol.asyncIterator]()
      if (running === undefined) throw new Error('latest() is null after a commit')
      const first = await running.next()
      await fixture.commit(6, contentOf(10, 8))
      await fixture.commit(7, contentOf(20, 9))
      await fixture.expectLatest(7, contentOf(20, 9), 'latest() during a read')
      const rest = await collect({ [Symbol.asyncIterator]: () => running })
      const found = await collect(chunksOf(first.done === true ? new Uint8Array() : first.value, rest))
      expectSame(found, content, 'the read that ran while newer snapshots were committed')
      await fixture.expectLatest(7, contentOf(20, 9), 'latest() after the read')
    },
  },
  {
    name: 'several reads of one snapshot can run concurrently, and one may end early',
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(MIB, 10)
      const snapshot = await fixture.commit(5, content)
      for await (const chunk of snapshot.read()) {
        expectThat(chunk.byteLength > 0, 'a read yielded an empty chunk')
        break
      }
      const found = await Promise.all([collect(snapshot.read()), collect(snapshot.read(500_000))])
      expectSame(found[0], content, 'the first of two reads')
      expectSame(found[1], content.subarray(500_000), 'the second of two reads')
    },
  },
]

const receiving: readonly Case[] = [
  {
    name: 'a received snapshot with the wrong digest is rejected with RAFT_CORRUPTION and replaces nothing', // H60
    body: async (fixture) => {
      await fixture.open()
      const old = contentOf(500, 1)
      const wanted = contentOf(60_000, 2)
      await fixture.commit(5, old)
      const source = { digest: sha256(wanted), sizeBytes: wanted.byteLength }
      const sink = await fixture.store.create(metaAt(9), source)
      const damaged = wanted.slice()
      damaged[30_000] = (damaged[30_000] ?? 0) ^ 1
      await writeAll(sink, damaged)
      await expectRejection(sink.commit(), 'commit of damaged content', 'RAFT_CORRUPTION')
      await fixture.expectLatest(5, old, 'latest() after the refusal')
      await fixture.crash()
      await fixture.expectLatest(5, old, 'latest() after the refusal and a crash')
      const again = await fixture.store.create(metaAt(9), source)
      expectEqual(again.writtenBytes, 0, 'writtenBytes after damaged content was refused')
      await writeAll(again, wanted)
      await again.commit()
      await fixture.expectLatest(9, wanted, 'the snapshot that was fetched again')
    },
  },
  {
    name: 'a received snapshot with the wrong size is rejected with RAFT_CORRUPTION', // H91
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(1000, 3)
      const source = { digest: sha256(content), sizeBytes: 1000 }
      const short = await fixture.store.create(metaAt(9), source)
      await short.write(content.subarray(0, 999))
      await expectRejection(short.commit(), 'commit of 999 bytes of 1000', 'RAFT_CORRUPTION')
      const long = await fixture.store.create(metaAt(9), source)
      const writing = async () => {
        await long.write(content)
        await long.write(new Uint8Array(1))
        await long.commit()
      }
      await expectRejection(writing(), 'byte 1001 of 1000, or its commit', 'RAFT_CORRUPTION')
      await long.abort()
      expectEqual(await fixture.store.latest(), null, 'latest() after the refusals')
    },
  },
  {
    name: 'a transfer continues from writtenBytes after a restart or a crash, which is 0 unless the store resumes it',
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(400_000, 4)
      const source = { digest: sha256(content), sizeBytes: content.byteLength }
      let sink = await fixture.store.create(metaAt(9), source)
      await sink.write(content.subarray(0, 250_000))
      for (const again of ['restart', 'crash'] as const) {
        await fixture[again]()
        sink = await fixture.store.create(metaAt(9), source)
        const { writtenBytes } = sink
        expectThat(writtenBytes >= 0 && writtenBytes <= 300_000, `writtenBytes after a ${again} is ${writtenBytes}`)
        await sink.write(content.subarray(writtenBytes, 300_000))
      }
      await writeAll(sink, content, 300_000)
      await sink.commit()
      await fixture.expectLatest(9, content, 'the snapshot that was received in parts')
    },
  },
  {
    name: 'resuming, if implemented: commit also verifies the bytes from before the restart', // H60
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(400_000, 4)
      const source = { digest: sha256(content), sizeBytes: content.byteLength }
      const interrupted = await fixture.store.create(metaAt(9), source)
      await interrupted.write(contentOf(300_000, 5))
      await fixture.restart()
      const sink = await fixture.store.create(metaAt(9), source)
      if (sink.writtenBytes === 0) return await sink.abort()
      await writeAll(sink, content, sink.writtenBytes)
      await expectRejection(sink.commit(), 'commit of a resumed snapshot whose beginning is damaged', 'RAFT_CORRUPTION')
    },
  },
  {
    name: 'a partial snapshot with a different digest, meta or size is not resumed', // H56
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(50_000, 5)
      const source = { digest: sha256(content), sizeBytes: content.byteLength }
      const others = [
        { meta: metaAt(9), source: { digest: sha256(contentOf(50_000, 6)), sizeBytes: 50_000 } },
        { meta: metaAt(8), source },
        { meta: metaAt(9), source: { ...source, sizeBytes: 49_999 } },
      ]
      for (const other of others) {
        const wrong = await fixture.store.create(other.meta, other.source)
        await wrong.write(contentOf(20_000, 7))
        await fixture.restart()
        const sink = await fixture.store.create(metaAt(9), source)
        expectEqual(sink.writtenBytes, 0, 'writtenBytes with an existing partial of another snapshot')
        await sink.abort()
      }
      const sink = await fixture.store.create(metaAt(9), source)
      await writeAll(sink, content)
      await sink.commit()
      await fixture.expectLatest(9, content, 'the snapshot after all')
    },
  },
  {
    name: 'an aborted transfer is discarded',
    body: async (fixture) => {
      await fixture.open()
      const content = contentOf(5000, 8)
      const source = { digest: sha256(content), sizeBytes: content.byteLength }
      const sink = await fixture.store.create(metaAt(9), source)
      await sink.write(content.subarray(0, 3000))
      await sink.abort()
      const again = await fixture.store.create(metaAt(9), source)
      expectEqual(again.writtenBytes, 0, 'writtenBytes after an abort')
      await again.abort()
    },
  },
]

async function* chunksOf(...chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks
}

/** All SnapshotStore conformance cases. */
export const SNAPSHOT_STORE_CASES: readonly Case[] = [...committing, ...choosing, ...receiving]
