// Test nodes on a simulated clock, whose stores report the free space that a test sets.
import {
  type LogEntry,
  type RaftNodeOptions,
  type RaftStorage,
  type SnapshotStore,
  type VolumeSpace,
  combine,
} from 'helios-raft'
import { onTestFinished } from 'vitest'
import { Counter, DiskCluster, DiskCounter, type Run } from '../states-on-disk/disk-cluster.js'

export const MIB = 1024 * 1024
/** The default reserve of a `Volume`. */
export const RESERVE = 20 * MIB
// Commands of the counters: a positive number adds data, and a negative one deletes.
export const ADD = 1
export const DELETE = -1

/** A volume of 100 MiB. Snapshots that are being written reduce its free space. */
export class Volume {
  freeBytes = 90 * MIB
  stateBytes = 0
  /** Bytes in open sinks, and the most that they ever held. */
  sinkBytes = 0
  peakSinkBytes = 0
  #fileBytes = async (): Promise<number> => 0

  readonly space = async (): Promise<VolumeSpace> => ({
    freeBytes: this.freeBytes - (await this.#fileBytes()) - this.sinkBytes,
    totalBytes: 100 * MIB,
  })

  holdLog({ logStore }: RaftStorage): void {
    Object.assign(logStore, {
      storePlace: { warnings: [], lost: new Promise(() => undefined), space: this.space },
      stateFolders: { folderOf: async (name: string) => name, sizeBytes: async () => this.stateBytes },
    })
  }

  /** From now on, the volume has `sizeBytes` for the stored snapshot and for the entries that are written. */
  countFiles({ logStore, snapshotStore }: RaftStorage, sizeBytes: number): void {
    const write = logStore.write.bind(logStore)
    const compact = logStore.compact.bind(logStore)
    let entries: LogEntry[] = []
    logStore.write = (batch) => {
      entries.push(...(batch.entries ?? []))
      return write(batch)
    }
    logStore.compact = (upTo) => {
      entries = entries.filter(({ index }) => index > upTo)
      return compact(upTo)
    }
    const logBytes = (): number => entries.reduce((sum, { data }) => sum + data.length, 0)
    Object.defineProperty(logStore, 'sizeBytes', { get: logBytes })
    this.freeBytes = sizeBytes
    this.#fileBytes = async () => logBytes() + ((await snapshotStore.latest())?.sizeBytes ?? 0)
  }

  holdSnapshots(store: SnapshotStore): void {
    const create = store.create.bind(store)
    store.space = this.space
    store.create = async (meta, source) => {
      const sink = await create(meta, source)
      let sizeBytes = 0
      const end = (): void => {
        this.sinkBytes -= sizeBytes
        sizeBytes = 0
      }
      return {
        get writtenBytes() {
          return sink.writtenBytes
        },
        write: (chunk) => {
          sizeBytes += chunk.length
          this.sinkBytes += chunk.length
          this.peakSinkBytes = Math.max(this.peakSinkBytes, this.sinkBytes)
          return sink.write(chunk)
        },
        commit: () => sink.commit().finally(end),
        abort: () => sink.abort().finally(end),
      }
    }
  }
}

export class SpaceCluster extends DiskCluster {
  readonly runs = new Map<string, Run>()
  readonly volumes = new Map<string, Volume>()

  static async start(ids: readonly string[], options: Partial<RaftNodeOptions<any, any>> = {}): Promise<SpaceCluster> {
    const cluster = new SpaceCluster(ids, options)
    onTestFinished(async () => {
      for (const run of cluster.runs.values()) await cluster.stop(run)
    })
    for (const id of ids) {
      const volume = new Volume()
      cluster.volumes.set(id, volume)
      volume.holdLog(cluster.disk(id).storage)
      volume.holdSnapshots(cluster.disk(id).storage.snapshotStore)
      await cluster.boot(id)
    }
    await cluster.until(() => [...cluster.runs.values()].every(({ node }) => node.status().ready))
    if (!cluster.run('a').node.isLeader) {
      await cluster.settled(cluster.run(cluster.leaderId).node.transferLeadership('a'))
    }
    return cluster
  }

  get leaderId(): string {
    return [...this.runs].find(([, { node }]) => node.isLeader)?.[0] ?? ''
  }

  run(id: string): Run {
    return this.runs.get(id)!
  }

  volume(id: string): Volume {
    return this.volumes.get(id)!
  }

  /** Starts a node, and exchanges hellos with the running ones. Its part `y` doesn't implement `addsData`. */
  async boot(id: string): Promise<void> {
    const addsData = (command: number | Uint8Array): boolean => command !== DELETE
    const { x, y } = this.disk(id)
    const parts = {
      x: Object.assign(new DiskCounter(x), { addsData }),
      y: new DiskCounter(y),
      memory: Object.assign(new Counter(), { addsData }),
    }
    this.runs.set(id, { ...(await this.start(id, { stateMachine: combine(parts) as never })), ...parts })
    for (const [other, { node }] of this.runs) {
      if (other === id || node.status().role === 'stopped') continue
      for (const [from, to] of [
        [id, other],
        [other, id],
      ] as const) {
        const sender = this.network.local(from)
        const receiver = this.network.local(to)
        receiver.accept(sender.hello)
        receiver.peerStatus(sender.id, 'up')
      }
    }
  }

  /** Sets the free space of some nodes, and waits until all nodes have heard of it. */
  async setFree(freeBytes: number, ...ids: readonly string[]): Promise<void> {
    for (const id of ids) this.volume(id).freeBytes = freeBytes
    await this.clock.run(1_500)
  }

  propose(id: string, part: string, command: number | Uint8Array): Promise<{ index: number; result: number }> {
    return this.add(this.run(id), part, command)
  }
}
