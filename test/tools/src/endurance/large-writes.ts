// The steps with writes that take many log entries. Each replaces the one before, so that the state doesn't grow.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Cluster } from './cluster.js'
import { MIB } from './endurance-arguments.js'
import { type GroupBatch, GroupWriter } from './group-writer.js'
import { CallError, type Member } from './member.js'
import { BULK, sizedKey } from './values.js'
import type { WatchedLoad } from './watched-load.js'

const MIN_BYTES = 2 * MIB
const ITEM_BYTES = 16 * 1024
const PART_BYTES = MIB / 2
const SHAPES = ['value', 'batch'] as const

export interface LargeSizes {
  /** The largest write to the watched database. */
  readonly watchedBytes: number
  /** The write to a database without a history, which is deleted at once. */
  readonly bulkBytes: number
  /** The watched database's history. A consumer may be one large write and one step behind. */
  readonly retentionBytes: number
}

/** The sizes follow a small state, so that the volumes need no extra space. */
export function largeSizesOf(stateBytes: number): LargeSizes {
  const watchedBytes = Math.min(32 * MIB, Math.max(2 * MIN_BYTES, stateBytes / 8))
  return { watchedBytes, bulkBytes: Math.min(128 * MIB, stateBytes / 2), retentionBytes: 1.5 * watchedBytes + 16 * MIB }
}

interface LargeOptions extends LargeSizes {
  readonly cluster: Cluster
  readonly watched: WatchedLoad
  readonly random: SimulationRandom
}

export class LargeWrites {
  /** `abortedUploads` counts the killed writers whose write wasn't applied. */
  readonly counts = { largeWrites: 0, largeMib: 0, killedWriters: 0, abortedUploads: 0 }
  readonly #options: LargeOptions
  readonly #bulk: GroupWriter

  constructor(options: LargeOptions) {
    this.#options = options
    this.#bulk = new GroupWriter(BULK, options.cluster, options.random)
  }

  /** Writes a value and a batch that the feed reports, and then the largest write. @throws Error after an election */
  async write(): Promise<void> {
    const { cluster, watched, random, watchedBytes, bulkBytes } = this.#options
    const { currentTerm: term } = await cluster.member('a').call('status')
    for (const shape of random.shuffle(SHAPES)) {
      await this.#write(watched.large, shape, random.integer(MIN_BYTES, watchedBytes))
      await watched.resumeOn(cluster.anyServing(random))
    }
    await this.#write(this.#bulk, random.pick(SHAPES), bulkBytes)
    await this.#bulk.write(this.#bulk.replacement([]))
    await this.#checkAll(this.#bulk)
    const after = await cluster.member('a').call('status')
    if (after.currentTerm !== term) {
      throw new Error(`large writes have caused an election, from term ${term} to ${after.currentTerm}`)
    }
  }

  /** Kills a member during its write, mostly before the commit. The write must be applied in full or not at all. */
  async killWriter(member: Member): Promise<void> {
    const { cluster, watched, random, watchedBytes } = this.#options
    const writer = watched.large
    const batch = batchOf(writer, random.pick(SHAPES), watchedBytes)
    const attempt = (): Promise<void> =>
      writer.attempt(member, batch).catch((error: unknown) => {
        if (!(error instanceof CallError && error.isTransient)) throw error
      })
    const entryCount = random.integer(0, Math.floor((1.25 * watchedBytes) / PART_BYTES))
    await Promise.all([member.call('awaitUpload', entryCount).then(() => member.stopWith('SIGKILL')), attempt()])
    await cluster.start(member)
    await this.#settle()
    const [counter] = await cluster.retry(() => member.call('get', [writer.counterKey]))
    if (counter?.[1] === writer.version) this.counts.abortedUploads += 1
    else writer.acknowledge(batch)
    this.counts.killedWriters += 1
    await this.#checkAll(writer)
  }

  async #write(writer: GroupWriter, shape: (typeof SHAPES)[number], sizeBytes: number): Promise<void> {
    await writer.write(batchOf(writer, shape, sizeBytes))
    this.counts.largeWrites += 1
    this.counts.largeMib += Math.round(sizeBytes / MIB)
    await this.#checkAll(writer)
  }

  /** The first member is read at once, so that the read may overlap the merge. */
  async #checkAll(writer: GroupWriter): Promise<void> {
    const { cluster, random } = this.#options
    for (const member of random.shuffle(cluster.processes)) {
      writer.check(`a range on ${member.id}`, await cluster.retry(() => member.call('range', writer.prefix)))
    }
    await this.#settle()
  }

  async #settle(): Promise<void> {
    const { cluster } = this.#options
    await cluster.catchUp()
    for (const member of cluster.processes) {
      await cluster.until(`${member.id} to have no upload left`, async () => (await member.call('uploadCount')) === 0)
    }
  }
}

function batchOf(writer: GroupWriter, shape: (typeof SHAPES)[number], sizeBytes: number): GroupBatch {
  const [length, valueBytes] = shape === 'value' ? [1, sizeBytes] : [Math.ceil(sizeBytes / ITEM_BYTES), ITEM_BYTES]
  return writer.replacement(Array.from({ length }, (_, at) => sizedKey(writer.prefix + String(at), valueBytes)))
}
