// Helpers for the backup tests: backup bytes, and stores that crash or record the calls made to them.
import {
  MemoryLogStore,
  MemorySnapshotStore,
  type LogWrite,
  type SnapshotMeta,
  type SnapshotSink,
  type StoredSnapshot,
} from 'helios-raft'
import { SingleNodeServer } from './single-node-server.js'

/** Collects all chunks of a stream. */
export async function collect(backup: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const pieces: Uint8Array[] = []
  for await (const piece of backup) pieces.push(piece)
  return pieces
}

export const joined = (pieces: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(pieces))

/** Yields `bytes` in chunks of `pieceBytes`. */
export async function* stream(bytes: Uint8Array, pieceBytes = 1_000): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes)
}

/** Starts a single-node cluster and applies `values`. */
export async function startServerWith(...values: number[]): Promise<SingleNodeServer> {
  const server = await new SingleNodeServer({
    snapshot: { everyEntries: Number.POSITIVE_INFINITY, trailingEntries: 0 },
  }).start()
  await server.propose(...values)
  return server
}

/** Returns the backup, as one buffer, of a single-node cluster that has applied `values`. */
export async function backupOf(...values: number[]): Promise<Uint8Array> {
  const server = await startServerWith(...values)
  const bytes = joined(await server.settled(collect(server.node.backup())))
  await server.node.stop()
  return bytes
}

/** Simulates a crash at a chosen mutating call, either before or after the call takes effect. */
export class CrashPlan {
  readonly done: string[] = []
  /** The step to crash at. Even steps are before a call's effect, odd steps after it. */
  crashesAt = Number.POSITIVE_INFINITY
  #step = 0

  async run<T>(name: string, effect: () => Promise<T>): Promise<T> {
    if (this.#step++ === this.crashesAt) throw new Error('died')
    const value = await effect()
    this.done.push(name)
    if (this.#step++ === this.crashesAt) throw new Error('died')
    return value
  }
}

export class CrashingLogStore extends MemoryLogStore {
  readonly #plan: CrashPlan

  constructor(plan: CrashPlan) {
    super()
    this.#plan = plan
  }

  override write(batch: LogWrite): Promise<void> {
    return this.#plan.run(`log ${Object.keys(batch).sort().join(' ')}`, () => super.write(batch))
  }
}

export class CrashingSnapshotStore extends MemorySnapshotStore {
  readonly #plan: CrashPlan
  openReads = 0

  constructor(plan: CrashPlan) {
    super()
    this.#plan = plan
  }

  override async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    const sink = await super.create(meta)
    return {
      writtenBytes: 0,
      write: (chunk) => this.#plan.run('chunk', () => sink.write(chunk)),
      commit: () => this.#plan.run('commit', () => sink.commit()),
      abort: () => sink.abort(),
    }
  }
}

/** Counts open reads, and lets a test delay or fail them through `onRead`. */
export class WatchedSnapshotStore extends MemorySnapshotStore {
  openReads = 0
  openReadsAtClose: number | null = null
  onRead: () => void | Promise<void> = () => undefined

  override async latest(): Promise<StoredSnapshot | null> {
    const held = await super.latest()
    if (held === null) return null
    const { meta, sizeBytes, digest } = held
    return { meta, sizeBytes, digest, read: (offset) => this.#read(held, offset) }
  }

  override async close(): Promise<void> {
    this.openReadsAtClose = this.openReads
    await super.close()
  }

  async *#read(held: StoredSnapshot, offset?: number): AsyncGenerator<Uint8Array> {
    this.openReads += 1
    try {
      await this.onRead()
      for await (const chunk of held.read(offset)) {
        yield chunk
        await this.onRead()
      }
    } finally {
      this.openReads -= 1
    }
  }
}
