// How much data the cluster accepts, so that it refuses writes before it runs out of memory. All members hold all the data, so the one with
// the least room decides. Each announces its limits in its metadata, so every node knows them even while that member is down. Only writes
// that haven't been proposed yet are refused: whatever is in the log is applied everywhere.
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import type { Configuration, Member } from 'helios-raft'
import type { KvState } from '../state-machine/kv-state.js'

/** Bytes; Infinity for no limit. */
export interface DataLimits {
  /** For all data. */
  readonly allBytes: number
  /** For the part in the heap: keys, and values that are short. */
  readonly heapBytes: number
}

const MIB = 1024 * 1024
/** `heap_size_limit` counts the space for new objects, too, where data doesn't stay. */
const NEW_SPACE_BYTES: number = 48 * MIB
/** What the program needs of the heap without any data. */
const PROGRAM_BYTES: number = 24 * MIB
/** The share of the rest that data may use. A snapshot from the leader is loaded while the state it replaces is still in memory. */
const DATA_SHARE = 0.4
/** The share of the machine's memory used for data by default. */
const MACHINE_SHARE = 0.5
const LEAST_BYTES: number = MIB

/** @param wantedBytes - of --maxmemory: 0 for no limit, null for what there is room for */
export function limitsOfProcess(wantedBytes: number | null): DataLimits {
  if (wantedBytes === 0) return NO_LIMITS
  const limit = getHeapStatistics().heap_size_limit
  const oldSpaceBytes = Math.max(limit - NEW_SPACE_BYTES, DATA_SHARE * limit)
  const heapBytes = Math.max(LEAST_BYTES, DATA_SHARE * (oldSpaceBytes - PROGRAM_BYTES))
  const machineBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  return { allBytes: wantedBytes ?? inMegabytes(MACHINE_SHARE * machineBytes), heapBytes: inMegabytes(heapBytes) }
}

/** Rounded, so that a restarted node announces the same. */
function inMegabytes(bytes: number): number {
  return MIB * Math.floor(bytes / MIB)
}

export const NO_LIMITS: DataLimits = Object.freeze({
  allBytes: Number.POSITIVE_INFINITY,
  heapBytes: Number.POSITIVE_INFINITY,
})

/** For the metadata of a member. */
export function limitsText({ allBytes, heapBytes }: DataLimits): string {
  return [allBytes, heapBytes].map((bytes) => (Number.isFinite(bytes) ? bytes : 'none')).join(' ')
}

/** The limits that a member has announced; none for an older release, which announces nothing. */
function limitsOf({ metadata }: Member): DataLimits {
  const [allBytes = Number.NaN, heapBytes = Number.NaN] = (metadata?.maxmemory ?? '').split(' ').map(Number)
  return { allBytes: orInfinity(allBytes), heapBytes: orInfinity(heapBytes) }
}

function orInfinity(bytes: number): number {
  return bytes > 0 ? bytes : Number.POSITIVE_INFINITY
}

export class DataRoom {
  #own: DataLimits
  readonly #state: () => Pick<KvState, 'bytes' | 'heapBytes'>
  /** The smallest of all members. */
  #limits: DataLimits
  /** What writes that are under way may add. */
  #expectedBytes = 0

  constructor(own: DataLimits, state: () => Pick<KvState, 'bytes' | 'heapBytes'>) {
    this.#own = own
    this.#limits = own
    this.#state = state
  }

  /**
   * Sets new limits for this node. They apply together with those in the configuration, which keeps the old ones until these are announced.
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

  /** What the data take now. */
  get usedBytes(): number {
    return this.#state().bytes
  }

  /** How large the data may grow if additions go on the heap; 0 for no limit, as in Redis. */
  get maxBytes(): number {
    const { bytes, heapBytes } = this.#state()
    const most = Math.min(this.#limits.allBytes, this.#limits.heapBytes + bytes - heapBytes)
    return Number.isFinite(most) ? most : 0
  }

  /** Whether nothing may be added. */
  get isFull(): boolean {
    const { bytes, heapBytes } = this.#state()
    const { allBytes, heapBytes: mostInHeap } = this.#limits
    return bytes + this.#expectedBytes >= allBytes || heapBytes + this.#expectedBytes >= mostInHeap
  }

  /** Counts what a write may add until `call` settles. */
  async during<T>(addedBytes: number, call: () => Promise<T>): Promise<T> {
    this.expect(addedBytes)
    try {
      return await call()
    } finally {
      this.expect(-addedBytes)
    }
  }

  /** Reserves what a write may add, until it is called again with the negative amount. */
  expect(addedBytes: number): void {
    this.#expectedBytes += addedBytes
  }
}
