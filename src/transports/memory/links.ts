// The fault model of a memory network: seeded loss and latency, partitions, and one-way cuts. It decides what happens
// to a message but doesn't deliver it.
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { checkKeys } from '../../base/option-checks.js'

/** Options of `MemoryNetwork`. */
export interface MemoryNetworkOptions {
  /** Seed for the random latencies and losses. @defaultValue 1 */
  seed?: number | undefined
  /** Message latency in ms, or a range for it. Messages within a lane are never reordered. @defaultValue 0 */
  latencyMs?: number | readonly [min: number, max: number] | undefined
  /** Fraction of messages that are lost, 0 to 1. @defaultValue 0 */
  lossRatio?: number | undefined
}

const DEFAULTS = { seed: 1, latencyMs: 0, lossRatio: 0 } as const
/** Maximum delay that platform timers support. */
const MAX_LATENCY_MS = 2 ** 31 - 1

export class Links {
  readonly #random: () => number
  readonly #latencyMs: readonly [min: number, max: number]
  readonly #lossRatio: number
  #groupOf: ReadonlyMap<NodeId, number> | null = null
  readonly #cuts = new Map<NodeId, Set<NodeId>>()

  /** @throws RaftError RAFT_INVALID_OPTION */
  constructor(options: MemoryNetworkOptions) {
    checkKeys(options, Object.keys(DEFAULTS), 'option of MemoryNetwork')
    const { seed = DEFAULTS.seed, latencyMs = DEFAULTS.latencyMs, lossRatio = DEFAULTS.lossRatio } = options
    if (!Number.isSafeInteger(seed)) invalid('seed', seed, 'a whole number')
    const [min, max] = typeof latencyMs === 'number' ? [latencyMs, latencyMs] : latencyMs
    if (!(min >= 0 && max >= min && max <= MAX_LATENCY_MS)) {
      invalid('latencyMs', latencyMs, 'a non-negative number of milliseconds, or a [min, max] pair of them')
    }
    if (!(lossRatio >= 0 && lossRatio <= 1)) invalid('lossRatio', lossRatio, 'a number from 0 to 1')
    this.#random = seeded(seed)
    this.#latencyMs = [min, max]
    this.#lossRatio = lossRatio
  }

  partition(groups: readonly (readonly NodeId[])[]): void {
    const ids = groups.flat()
    if (new Set(ids).size !== ids.length) invalid('groups', groups, 'lists without a node in common')
    this.#groupOf = new Map(groups.flatMap((group, number) => group.map((id) => [id, number] as const)))
  }

  cut(from: NodeId, to: NodeId): void {
    this.#cuts.getOrInsert(from, new Set()).add(to)
  }

  heal(): void {
    this.#groupOf = null
    this.#cuts.clear()
  }

  reaches(from: NodeId, to: NodeId): boolean {
    if (this.#cuts.get(from)?.has(to) === true) return false
    if (this.#groupOf === null) return true
    const group = this.#groupOf.get(from)
    return group !== undefined && group === this.#groupOf.get(to)
  }

  /** Decides randomly whether a message is lost. */
  loses(): boolean {
    return this.#lossRatio > 0 && this.#random() < this.#lossRatio
  }

  /** Picks a random latency for a message, in ms. */
  latencyMs(): number {
    const [min, max] = this.#latencyMs
    return max === min ? min : min + (max - min) * this.#random()
  }
}

/**
 * Returns a deterministic generator of numbers in [0, 1): a Weyl sequence, scrambled by two rounds of multiply and xor.
 */
function seeded(seed: number): () => number {
  let state = seed >>> 0
  return () => {
    state = (state + 0x9e3779b9) >>> 0
    let mixed = Math.imul(state ^ (state >>> 16), 0x85ebca6b)
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
    return ((mixed ^ (mixed >>> 16)) >>> 0) / 0x1_0000_0000
  }
}

function invalid(option: string, value: unknown, expected: string): never {
  throw new RaftError(
    'RAFT_INVALID_OPTION',
    `The MemoryNetwork option ${option} is ${JSON.stringify(value)}, not ${expected}.`,
  )
}
