// Computes the limits that this process requests, from the option `limits` and from defaults based on its available
// memory.
import { totalmem } from 'node:os'
import { oldGenerationBytes, PROGRAM_BYTES } from '../../base/heap-limit.js'
import { checkCount, checkGivenKeys, checkObject, refuse } from '../../base/option-checks.js'
import { DEFAULT_LIMITS, LIMIT_NAMES, type StateLimits } from '../state/budgets.js'
import type { ClusterLimits } from './types.js'

const MIB = 1024 * 1024
/** The memory that a process needs besides its heap: code, stacks, the log cache and buffers. */
const NATIVE_BYTES = 128 * MIB
/**
 * The fraction of the usable memory that the application's data may take. Together with sessions, caches and rate
 * limits, the state takes about half, because a process that receives a snapshot briefly holds the state twice.
 */
const DATA_SHARE = 0.4
const MIN_MEMORY_BYTES = 8 * MIB
/**
 * The default `memoryBytes` for a heap of 2 GiB, which is Node's heap limit on most servers. It is enough for the
 * maximum of a million jobs. Two copies of that state still fit in the heap, because a waiting job takes a third less
 * memory than estimated.
 */
const LARGE = { usableBytes: 1_792 * MIB, memoryBytes: 1_280 * MIB }
/** The limits whose defaults scale down with `memoryBytes`, each as a fraction of `memoryBytes`. */
const SHARES: Partial<StateLimits> = { sessionBytes: 0.15, cacheBytes: 0.06, rateLimitBytes: 0.04, doneJobBytes: 0.1 }
/**
 * The limits that may be set above their default. For the others, the default is a fixed maximum of the replicated
 * state.
 */
const RAISABLE: readonly string[] = ['memoryBytes', 'sessionBytes', 'cacheBytes', 'doneJobBytes']
/** The smallest accepted byte limit. A smaller number was probably meant as MiB, and would evict every session. */
const MIN_BYTES = 1_024

export interface OwnLimits {
  readonly limits: StateLimits
  /** Whether the application has set any limit explicitly. */
  readonly isGiven: boolean
}

export interface Memory {
  /** The heap that long-lived objects may take. */
  readonly heapBytes: number
  /** The container's memory limit, or else the machine's total memory. */
  readonly totalBytes: number
}

/** Validates the option `limits` and fills in the defaults. @throws RaftError RAFT_INVALID_OPTION */
export function resolveLimits(given: ClusterLimits = {}, memory: Memory = memoryOfProcess()): OwnLimits {
  checkObject('limits', given, 'an object such as { sessionBytes: 32 * 1024 * 1024 }')
  // Users may put `commandBytes` in this option by mistake, because size errors mention `limits.commandBytes`. It
  // belongs in `node.limits`.
  if (Reflect.get(given, 'commandBytes') !== undefined) {
    refuse('commandBytes is a limit of the node: give it to openCluster as node: { limits: { commandBytes } }')
  }
  checkGivenKeys(given, LIMIT_NAMES, 'limit of openCluster')
  for (const name of LIMIT_NAMES) checkLimit(name, given[name])
  const memoryBytes = given.memoryBytes ?? memoryBytesFor(memory)
  const limits = { ...DEFAULT_LIMITS, memoryBytes }
  for (const name of LIMIT_NAMES) {
    const share = SHARES[name] ?? Number.POSITIVE_INFINITY
    limits[name] = given[name] ?? Math.min(limits[name], Math.floor(memoryBytes * share))
  }
  return { limits, isGiven: LIMIT_NAMES.some((name) => given[name] !== undefined) }
}

function checkLimit(name: keyof StateLimits, value: number | undefined): void {
  if (value === undefined) return
  checkCount(`limits.${name}`, value, name === 'jobs' ? 1 : MIN_BYTES)
  if (value > DEFAULT_LIMITS[name] && !RAISABLE.includes(name)) {
    refuse(`limits.${name} is ${value}: this limit can only be lowered, so use at most ${DEFAULT_LIMITS[name]}`)
  }
}

/**
 * Returns the default for `memoryBytes`. Some of the state is kept outside the heap, so the default must fit both the
 * heap limit and the total memory.
 */
function memoryBytesFor(memory: Memory): number {
  const usable = usableBytesOf(memory)
  const least = usable >= LARGE.usableBytes ? LARGE.memoryBytes : MIN_MEMORY_BYTES
  return Math.max(least, Math.floor((usable * DATA_SHARE) / MIB) * MIB)
}

/** Returns the memory that is available for data. It is negative in a very small heap. */
export function usableBytesOf({ heapBytes, totalBytes }: Memory = memoryOfProcess()): number {
  return Math.min(heapBytes, totalBytes - NATIVE_BYTES) - PROGRAM_BYTES
}

function memoryOfProcess(): Memory {
  // Without a container limit, `constrainedMemory` returns 0 or a huge number.
  const constrained = process.constrainedMemory() || Number.POSITIVE_INFINITY
  return { heapBytes: oldGenerationBytes(), totalBytes: Math.min(constrained, totalmem()) }
}
