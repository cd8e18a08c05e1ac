// Tracks a snapshot's memory use through real stores and sockets, with fast producers and slow consumers (H61).
// Whenever a producer reaches its last byte, the test measures its lead over its consumer, and how many chunks are
// still in memory.
import { createReadStream } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import {
  combine,
  RaftNode,
  type RaftStorage,
  recoverCluster,
  restoreBackup,
  type SnapshotStore,
  type StateMachine,
  type StoredSnapshot,
} from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { LiveBuffers } from '../../support/live-buffers.js'
import { tempDirectory } from '../../support/temp-directory.js'

const MIB = 1024 * 1024
const CHUNK_BYTES = 64 * 1024
const STATE_BYTES = 32 * MIB
/** The memory limit allows for the four 1 MiB chunks that a leader has in flight, and one more that it reads ahead. */
const MAX_HELD_BYTES = 8 * MIB
const PATIENT = { timeoutMs: 80_000 }

/** Observes every snapshot chunk that passes through one node's state machine, snapshot store or backup. */
class Probe {
  readonly #live = new LiveBuffers()
  /**
   * The bytes held at the end of each stream: the size of the chunks still in memory, or the producer's lead over its
   * consumer, whichever is larger.
   */
  readonly #heldBytes: number[] = []
  producedBytes = 0
  consumedBytes = 0
  /** The observers (`Probe`) on the consuming side of this stream. The producer's lead is measured against them. */
  consumers: readonly Probe[] = [this]

  /** Passes a stream through unchanged, and measures the memory held just before its last chunk. */
  async *produce(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let leftBytes = STATE_BYTES
    for await (const chunk of chunks) {
      this.producedBytes += chunk.length
      if (leftBytes > 0 && leftBytes <= chunk.length) await this.measure()
      leftBytes -= chunk.length
      yield this.#live.track(chunk)
    }
  }

  /** Consumes a chunk slowly, giving the producer several event loop turns to run ahead. */
  async consume(chunk: Uint8Array): Promise<void> {
    this.#live.track(chunk)
    for (let turn = 0; turn < 3; turn++) await nextTurn()
    this.consumedBytes += chunk.length
  }

  async measure(): Promise<void> {
    const leadBytes = this.consumers.reduce((left, { consumedBytes }) => left - consumedBytes, this.producedBytes)
    this.#heldBytes.push(Math.max(leadBytes, await this.#live.bytes()))
  }

  /** Checks that there are new memory measurements, and that all are below `maxBytes`. */
  expectBounded(step: string, maxBytes = MAX_HELD_BYTES): void {
    const held = this.#heldBytes.splice(0)
    expect(held.length, step).toBeGreaterThan(0)
    expect(Math.max(...held), step).toBeLessThan(maxBytes)
    this.producedBytes = 0
    this.consumedBytes = 0
  }
}

/** A state machine that generates snapshots of any size, and stores only that size. */
class Generated implements StateMachine<number, void> {
  readonly #probe: Probe
  sizeBytes = 0

  constructor(probe: Probe) {
    this.#probe = probe
  }

  readonly apply = (sizeBytes: number): void => void (this.sizeBytes = sizeBytes)

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#probe.produce(zeros(this.sizeBytes))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let sizeBytes = 0
    for await (const chunk of chunks) {
      await this.#probe.consume(chunk)
      sizeBytes += chunk.length
    }
    await this.#probe.measure()
    this.sizeBytes = sizeBytes
  }
}

function* zeros(sizeBytes: number): Generator<Uint8Array> {
  for (let offset = 0; offset < sizeBytes; offset += CHUNK_BYTES) yield new Uint8Array(CHUNK_BYTES)
}

/**
 * Wraps a snapshot store, so that the observers `reads` and `writes` track the chunks read from it and written to it.
 */
function probed(store: SnapshotStore, { reads, writes }: { reads: Probe; writes: Probe }): SnapshotStore {
  const watched = (stored: StoredSnapshot): StoredSnapshot => {
    const { meta, sizeBytes, digest } = stored
    return { meta, sizeBytes, digest, read: (offset) => reads.produce(stored.read(offset)) }
  }
  return {
    close: () => store.close(),
    latest: () => store.latest().then((stored) => stored && watched(stored)),
    async create(meta, source) {
      const sink = await store.create(meta, source)
      return {
        get writtenBytes() {
          return sink.writtenBytes
        },
        write: (chunk) => writes.consume(chunk).then(() => sink.write(chunk)),
        commit: () => writes.measure().then(async () => watched(await sink.commit())),
        abort: () => sink.abort(),
      }
    },
  }
}

interface Variant {
  readonly name: string
  readonly storage: (options: { directory: string }) => RaftStorage
  readonly isWrapped: boolean
}

/**
 * One member's stores and chunk observers: `machine` for the state machine, `reads` and `writes` for the snapshot
 * store.
 */
class Member {
  readonly machine = new Probe()
  readonly reads = new Probe()
  readonly writes = new Probe()
  readonly state = new Generated(this.machine)
  readonly spec: { readonly id: string; readonly address: string }
  readonly #variant: Variant
  readonly #directory = tempDirectory()

  constructor(variant: Variant, spec: Member['spec']) {
    this.#variant = variant
    this.spec = spec
    this.machine.consumers = [this.writes]
    this.reads.consumers = [this.machine]
  }

  get storage(): RaftStorage {
    const { logStore, snapshotStore } = this.#variant.storage({ directory: this.#directory })
    return { logStore, snapshotStore: probed(snapshotStore, this) }
  }

  async start({ bootstraps = false } = {}): Promise<RaftNode<unknown, unknown>> {
    const { state, spec } = this
    const machine = this.#variant.isWrapped ? combine({ state, last: new Generated(new Probe()) }) : state
    const node = new RaftNode<unknown, unknown>({
      id: spec.id,
      bootstrap: bootstraps ? [spec] : undefined,
      transport: new TcpTransport({ listen: spec.address }),
      stateMachine: machine as StateMachine<unknown, unknown>,
      snapshot: { trailingEntries: 0 },
      ...this.storage,
    })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    await node.start()
    return node
  }
}

/** Starts a single voter, and lets it write a snapshot and compact its whole log. */
async function leaderWithSnapshot(variant: Variant) {
  const addresses = await freeAddresses(3)
  const [a, b, c] = addresses.map((address, at) => new Member(variant, { id: `node-${at}`, address }))
  const node = await a!.start({ bootstraps: true })
  await node.ready(PATIENT)
  if (variant.isWrapped) {
    const session = await node.openSession(PATIENT)
    await session.propose({ part: 'state', command: STATE_BYTES }, PATIENT)
  } else await node.propose(STATE_BYTES, PATIENT)
  await node.takeSnapshot(PATIENT)
  await node.waitFor(({ firstIndex, snapshotIndex }) => firstIndex > snapshotIndex, PATIENT)
  return { node, leader: a!, others: [b!, c!] as const }
}

describe.each<Variant>([
  { name: 'walStorage', storage: walStorage, isWrapped: false },
  { name: 'levelStorage, combine() and a session', storage: levelStorage, isWrapped: true },
])('a large snapshot with $name', (variant) => {
  it('memory stays bounded while a snapshot is written, sent to two followers, received and restored', async () => {
    const { node, leader, others } = await leaderWithSnapshot(variant)
    leader.machine.expectBounded('taking')
    leader.writes.expectBounded('writing')

    leader.reads.consumers = others.map(({ writes }) => writes)
    const followers = await Promise.all(others.map((other) => other.start()))
    for (const { spec } of others) await node.addMember({ ...spec, suffrage: 'learner' }, PATIENT)
    const { lastIndex } = node.status()
    for (const follower of followers) await follower.waitFor(({ lastApplied }) => lastApplied >= lastIndex, PATIENT)
    expect(others.map(({ state }) => state.sizeBytes)).toEqual([STATE_BYTES, STATE_BYTES])
    leader.reads.expectBounded('sending', others.length * MAX_HELD_BYTES)
    for (const { writes, reads, machine } of others) {
      writes.expectBounded('receiving')
      reads.expectBounded('reading for a restore')
      machine.expectBounded('restoring')
    }
  })

  it('memory stays bounded while a backup is taken and restored, and while a node is recovered and started', async () => {
    const { node, leader, others } = await leaderWithSnapshot(variant)
    const [restored] = others
    const file = join(tempDirectory(), 'state.backup')
    const backup = new Probe()
    leader.reads.consumers = [backup]
    async function* slowly(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks) yield await backup.consume(chunk).then(() => chunk)
    }
    await writeFile(file, backup.produce(slowly(node.backup(PATIENT))))
    leader.reads.expectBounded('reading for a backup')
    backup.expectBounded('backing up')
    await node.stop()

    // `recoverCluster` reads the snapshot only to verify it, so every chunk that it reads counts as consumed.
    const verifier = new Probe()
    verifier.consumedBytes = Number.POSITIVE_INFINITY
    leader.reads.consumers = [verifier]
    await recoverCluster({ ...leader.storage, member: leader.spec })
    leader.reads.expectBounded('recovering')

    backup.consumers = [restored.writes]
    await restoreBackup({ ...restored.storage, member: restored.spec, backup: backup.produce(createReadStream(file)) })
    backup.expectBounded('reading a backup')
    restored.writes.expectBounded('restoring a backup')
    await restored.start()
    restored.reads.expectBounded('reading at startup')
    restored.machine.expectBounded('restoring at startup')
    expect(restored.state.sizeBytes).toBe(STATE_BYTES)
  })
})
