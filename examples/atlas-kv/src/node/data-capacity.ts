// Limits how much data the cluster accepts, so that it rejects writes before it runs out of memory. Every member holds
// all the data, so the lowest limit applies. Each member publishes its limits in its metadata, so every node knows them
// even while that member is down. Only writes that haven't been proposed yet are rejected: entries already in the log
// are applied everywhere.
import type { Configuration, Member } from 'helios-raft'
import type { KvState } from '../state-machine/kv-state.js'
import { machineBytes, oldGenerationBytes } from './heap-size.js'

/** Memory limits for the data, in bytes. Infinity means no limit. */
export interface DataLimits {
  /** Limit for all data. */
  readonly allBytes: number
  /** Limit for the data on the JavaScript heap: keys and short values. */
  readonly heapBytes: number
}

const MIB = 1024 * 1024
/** Heap used by the program itself, without any data. */
const PROGRAM_BYTES: number = 24 * MIB
/**
 * Fraction of the remaining heap that data may use. A snapshot from the leader is loaded while the state it replaces is
 * still in memory.
 */
const DATA_SHARE = 0.4
/** The share of the machine's memory used for data by default. */
const MACHINE_SHARE = 0.5
const MIN_BYTES: number = MIB
/** How long a refused session is reported. A node's status doesn't show how full the session table is. */
const SESSION_REFUSAL_MS = 60_000

/**
 * Computes the memory limits of this process.
 * @param wantedBytes - the value of --maxmemory: 0 for no limit, null to derive it from the available memory
 */
export function limitsOfProcess(wantedBytes: number | null): DataLimits {
  if (wantedBytes === 0) return NO_LIMITS
  const heapBytes = Math.max(MIN_BYTES, DATA_SHARE * (oldGenerationBytes() - PROGRAM_BYTES))
  return { allBytes: wantedBytes ?? inMegabytes(MACHINE_SHARE * machineBytes()), heapBytes: inMegabytes(heapBytes) }
}

/** Rounds down to whole MiB, so that a restarted node publishes the same limits. */
function inMegabytes(bytes: number): number {
  return MIB * Math.floor(bytes / MIB)
}

export const NO_LIMITS: DataLimits = Object.freeze({
  allBytes: Number.POSITIVE_INFINITY,
  heapBytes: Number.POSITIVE_INFINITY,
})

/** Serializes limits for a member's metadata. Members read only the first two words; the rest is for the status page. */
export function limitsText({ allBytes, heapBytes }: DataLimits): string {
  const exact = (bytes: number): string => (Number.isFinite(bytes) ? String(bytes) : 'none')
  const rounded = (bytes: number): string => (Number.isFinite(bytes) ? `${Math.ceil(bytes / MIB)} MiB` : 'no limit')
  return `${exact(allBytes)} ${exact(heapBytes)} (${rounded(allBytes)} for all data, ${rounded(heapBytes)} on the heap)`
}

/** Returns the limits that a member has published. A member that has published none yet counts as unlimited. */
export function limitsOf({ metadata }: Member): DataLimits {
  const [allBytes = Number.NaN, heapBytes = Number.NaN] = (metadata?.maxmemory ?? '').split(' ').map(Number)
  return { allBytes: orInfinity(allBytes), heapBytes: orInfinity(heapBytes) }
}

function orInfinity(bytes: number): number {
  return bytes > 0 ? bytes : Number.POSITIVE_INFINITY
}

export class DataCapacity {
  /** While a new node without peers refuses every write: the cause and the ways out. Otherwise null. */
  noPeersRefusal: string | null = null
  #own: DataLimits
  readonly #state: () => Pick<KvState, 'bytes' | 'heapBytes'>
  /** The lowest limits among all members. */
  #limits: DataLimits
  /** Bytes reserved for in-flight writes. */
  #reservedBytes = 0
  #sessionRefusedAt = Number.NEGATIVE_INFINITY

  constructor(own: DataLimits, state: () => Pick<KvState, 'bytes' | 'heapBytes'>) {
    this.#own = own
    this.#limits = own
    this.#state = state
  }

  /**
   * Sets new limits for this node. They are combined with those in the configuration, which holds the old limits until
   * the new ones are published.
   */
  change(own: DataLimits, configuration: Configuration): void {
    this.#own = own
    this.observe(configuration)
  }

  /** Called with each committed configuration. */
  observe({ members, votersOutgoing }: Configuration): void {
    const limits = [this.#own, ...members.map(limitsOf), ...votersOutgoing.map(limitsOf)]
    this.#limits = {
      allBytes: Math.min(...limits.map(({ allBytes }) => allBytes)),
      heapBytes: Math.min(...limits.map(({ heapBytes }) => heapBytes)),
    }
  }

  /** Current size of the data. */
  get usedBytes(): number {
    return this.#state().bytes
  }

  /** Size that the data may reach, assuming that all additions go on the heap. 0 means no limit, as in Redis. */
  get maxBytes(): number {
    const { bytes, heapBytes } = this.#state()
    const most = Math.min(this.#limits.allBytes, this.#limits.heapBytes + bytes - heapBytes)
    return Number.isFinite(most) ? most : 0
  }

  /** Whether a limit has been reached, so that no data may be added. */
  get isFull(): boolean {
    const { bytes, heapBytes } = this.#state()
    const { allBytes, heapBytes: mostInHeap } = this.#limits
    return bytes + this.#reservedBytes >= allBytes || heapBytes + this.#reservedBytes >= mostInHeap
  }

  /** Whether the cluster recently had no capacity for the session of a new Idempotency-Key. */
  get refusesSessions(): boolean {
    return performance.now() - this.#sessionRefusedAt < SESSION_REFUSAL_MS
  }

  recordSessionRefusal(): void {
    this.#sessionRefusedAt = performance.now()
  }

  /** Reserves the bytes that a write may add, until `call` settles. */
  async during<T>(addedBytes: number, call: () => Promise<T>): Promise<T> {
    this.reserve(addedBytes)
    try {
      return await call()
    } finally {
      this.reserve(-addedBytes)
    }
  }

  /** Reserves the bytes that a write may add. Call again with the negated amount to release them. */
  reserve(addedBytes: number): void {
    this.#reservedBytes += addedBytes
  }
}
