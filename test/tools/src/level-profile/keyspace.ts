// A database or one of its sublevels, as a client or feed reader uses it. The model knows keys only with their prefix.
import type { ReplicatedLevel } from '../../../../dist/abstract-level/index.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { KeyRange } from './level-model.js'

const BOUNDS = ['gt', 'gte', 'lt', 'lte'] as const

export class Keyspace {
  readonly database: string
  /** A sublevel has the methods of its database that the profile calls. */
  readonly level: ReplicatedLevel
  readonly prefix: string
  /** The keys of the run that are in this keyspace. */
  readonly keys: readonly string[]

  constructor(database: string, level: ReplicatedLevel, keys: readonly string[]) {
    this.database = database
    this.level = level
    this.prefix = (level as { readonly prefix?: string }).prefix ?? ''
    this.keys = keys.filter((key) => key.startsWith(this.prefix))
  }

  /** Returns a key as `level` takes it. */
  readonly local = (key: string): string => key.slice(this.prefix.length)

  /** Returns a range as `level` takes it. */
  localRange({ prefix: _, ...range }: KeyRange): Omit<KeyRange, 'prefix'> {
    for (const bound of BOUNDS) if (range[bound] !== undefined) range[bound] = this.local(range[bound])
    return range
  }

  /** Returns a range without a direction or a limit. */
  drawRange(random: SimulationRandom): KeyRange {
    const [low, high] = [random.pick(this.keys), random.pick(this.keys)].sort() as [string, string]
    return {
      prefix: this.prefix,
      ...random.pick([{}, {}, { gt: low }, { gte: low }]),
      ...random.pick([{}, {}, { lt: high }, { lte: high }]),
    }
  }
}
