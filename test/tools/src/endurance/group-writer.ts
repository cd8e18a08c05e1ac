// Writes and checks a group of keys that share a prefix, beside the main load. Each batch is conditional on the
// group's counter, and raises it, so only one attempt can take effect and a feed shows which batches it has reported.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Cluster } from './cluster.js'
import { CallError, type Member } from './member.js'
import { describeVersion, EXPIRING, MISSING, type Versioned } from './values.js'

export interface GroupBatch {
  readonly puts: readonly string[]
  readonly dels: readonly string[]
  /** For the puts of keys that begin with EXPIRING. */
  readonly ttlMs?: number
}

export class GroupWriter {
  readonly prefix: string
  readonly counterKey: string
  readonly #cluster: Cluster
  readonly #random: SimulationRandom
  readonly #expected = new Map<string, number>()

  constructor(prefix: string, cluster: Cluster, random: SimulationRandom) {
    this.prefix = prefix
    this.counterKey = `${prefix}counter`
    this.#cluster = cluster
    this.#random = random
  }

  /** The number of the last batch that was applied. */
  get version(): number {
    return this.#expected.get(this.counterKey) ?? MISSING
  }

  /** Returns a batch that leaves only these keys. */
  replacement(puts: readonly string[]): GroupBatch {
    const kept = new Set([...puts, this.counterKey])
    return { puts, dels: [...this.#expected.keys()].filter((key) => !kept.has(key)) }
  }

  /** Repeats a batch until it is applied. */
  async write(batch: GroupBatch): Promise<void> {
    await this.#cluster.retry(() => this.attempt(this.#cluster.anyServing(this.#random), batch))
    this.acknowledge(batch)
  }

  async attempt(member: Member, batch: GroupBatch): Promise<void> {
    try {
      await member.call('write', [this.counterKey, this.version], this.#writesOf(batch), batch.ttlMs ?? null)
    } catch (error) {
      // An earlier attempt was applied. The next check confirms it.
      if (!(error instanceof CallError && error.failure.code === 'LEVEL_CONFLICT')) throw error
    }
  }

  acknowledge(batch: GroupBatch): void {
    const writes = this.#writesOf(batch).filter(([key]) => !key.startsWith(EXPIRING))
    applyWrites(this.#expected, writes)
  }

  /** @throws Error unless the entries with this group's prefix are exactly those that were written */
  check(subject: string, entries: Iterable<Versioned>): void {
    const own = [...entries].filter(([key]) => key.startsWith(this.prefix))
    checkSame(subject, { found: new Map(own), expected: this.#expected })
  }

  #writesOf({ puts, dels }: GroupBatch): Versioned[] {
    const version = this.version + 1
    return [
      ...dels.map((key): Versioned => [key, MISSING]),
      ...[this.counterKey, ...puts].map((key): Versioned => [key, version]),
    ]
  }
}

export function applyWrites(versions: Map<string, number>, writes: readonly Versioned[]): void {
  for (const [key, version] of writes) {
    if (version === MISSING) versions.delete(key)
    else versions.set(key, version)
  }
}

/** @throws Error that names the first key that differs */
export function checkSame(
  subject: string,
  { found, expected }: Readonly<Record<'found' | 'expected', ReadonlyMap<string, number>>>,
): void {
  for (const key of [...expected.keys(), ...found.keys()]) {
    const actual = found.get(key) ?? MISSING
    const wanted = expected.get(key) ?? MISSING
    if (actual !== wanted) {
      throw new Error(`${subject} has ${describeVersion(actual)} for '${key}', instead of ${describeVersion(wanted)}`)
    }
  }
}
