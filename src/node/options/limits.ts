// The limits of a node: defaults and checks. The messages that they allow must fit this node's transport and that of every other node: a
// durable entry that doesn't fit in a message would block the log forever.
import { entryOverheadBytes, MAX_ENTRIES_PER_MESSAGE } from '../../codec/entries-field.js'
import { messageOverheadBytes } from '../../codec/message-codec.js'
import { checkKeys, refuse, show } from '../../base/option-checks.js'

/** Limits for all queues and buffers that grow with load. Sizes are payload bytes, excluding headers. */
export interface Limits {
  /** Bytes proposed or received here and not applied yet. Above this limit, `propose` rejects with RAFT_OVERLOADED. @defaultValue 64 MiB */
  uncommittedBytes?: number | undefined
  /** Largest encoded command. A larger one is rejected with RAFT_TOO_LARGE. @defaultValue 1 MiB */
  commandBytes?: number | undefined
  /**
   * Total size of the entries in one AppendEntries message or one message that forwards proposals to the leader, in
   * bytes. A larger entry is sent by itself.
   * @defaultValue 1 MiB
   */
  appendBytes?: number | undefined
  /** Number of entries in one AppendEntries message, at most 65,536. @defaultValue 1024 */
  appendEntries?: number | undefined
  /** Unanswered AppendEntries messages to one follower. @defaultValue 256 */
  inflightMessages?: number | undefined
  /**
   * Total size of the entries in unanswered messages to one follower, in bytes. The same value, capped at 8 MiB, limits
   * the commands that this node has forwarded and the leader hasn't answered; further commands wait. Sessions,
   * `openCluster` and `ReplicatedLevel` send at most 2 MiB per round trip, whatever this value. On a link slower than
   * about 10 Mbit/s, bursts of megabytes time out.
   * @defaultValue 8 MiB
   */
  inflightBytes?: number | undefined
  /**
   * Size of the snapshot chunk in one message. Up to eight are in flight to a follower, or as few as four if more would
   * exceed `inflightBytes`.
   * @defaultValue 1 MiB
   */
  snapshotChunkBytes?: number | undefined
  /**
   * Disk space that the node leaves free. Commands that add data are rejected with RAFT_NO_SPACE unless a majority of the
   * voters has more. A copy of the states on disk, for a backup or a peer, may use the reserve only if it is small; other
   * snapshots free space, and may use part of it. 0 turns the reserve off, and -1 restores the default. With the
   * default, a node with LevelDB also leaves headroom for compactions: up to 39 MiB on a small volume, and up to 272 MiB
   * for a large `LevelState`.
   * @defaultValue 20% of the volume, at most 512 MiB
   */
  diskReserveBytes?: number | undefined
}

type FixedLimit = Exclude<keyof Limits, 'diskReserveBytes'>

/** `Limits` with the defaults filled in. The default of `diskReserveBytes` depends on the volume, so it stays unset. */
export type ResolvedLimits = { readonly [Key in FixedLimit]: number } & { readonly diskReserveBytes?: number }

const MIB = 1024 * 1024
/** Asks for the default reserve. Undefined can't, because `reconfigure` then keeps the current value. */
const USE_DEFAULT = -1

export const DEFAULT_LIMITS: ResolvedLimits = Object.freeze({
  uncommittedBytes: 64 * MIB,
  commandBytes: MIB,
  appendBytes: MIB,
  appendEntries: 1024,
  inflightMessages: 256,
  inflightBytes: 8 * MIB,
  snapshotChunkBytes: MIB,
})

/** Entry size that every transport accepts, in bytes. It fits within the smallest allowed frame limit, 4 KiB. */
const MIN_ENTRY_BYTES: number = 3 * 1024

/**
 * Returns the entry size that every member is guaranteed to accept, in bytes. A node with these limits refuses a peer
 * whose transport accepts less.
 */
export function guaranteedEntryBytes({ commandBytes, snapshotChunkBytes }: ResolvedLimits): number {
  return Math.max(commandBytes, snapshotChunkBytes, MIN_ENTRY_BYTES)
}

/** Returns the first limit whose messages, including headers, would exceed `maxMessageBytes`; null if all fit. */
export function excessOf(
  limits: ResolvedLimits,
  maxMessageBytes: number,
): { readonly name: 'commandBytes' | 'snapshotChunkBytes'; readonly neededBytes: number } | null {
  for (const name of ['commandBytes', 'snapshotChunkBytes'] as const) {
    const neededBytes = limits[name] + messageOverheadBytes + entryOverheadBytes
    if (maxMessageBytes < neededBytes) return { name, neededBytes }
  }
  return null
}

/**
 * Validates the limits, individually and against each other.
 * @param base - fallback values for limits missing from `given`
 */
export function resolveLimits(
  given: Limits,
  maxMessageBytes: number,
  base: ResolvedLimits = DEFAULT_LIMITS,
): ResolvedLimits {
  if (typeof given !== 'object' || given === null) refuse(`limits is ${show(given)}: give an object`)
  const names = [...Object.keys(DEFAULT_LIMITS), 'diskReserveBytes'] as (keyof Limits)[]
  checkKeys(given, names, 'limit')
  const limits = { ...base }
  for (const name of names) {
    const value = given[name]
    if (value === undefined) continue
    const min = name === 'diskReserveBytes' ? USE_DEFAULT : 1
    if (!Number.isSafeInteger(value) || value < min) {
      refuse(`limits.${name} is ${show(value)}: use a whole number from ${min}`)
    }
    limits[name] = value
  }
  if (limits.diskReserveBytes === USE_DEFAULT) delete limits.diskReserveBytes
  if (!Number.isSafeInteger(maxMessageBytes) || maxMessageBytes < 1) {
    refuse(`transport.maxMessageBytes is ${show(maxMessageBytes)}: it must be a whole number of bytes`)
  }
  const overheadBytes = messageOverheadBytes + entryOverheadBytes
  for (const name of ['commandBytes', 'appendBytes', 'snapshotChunkBytes'] as const) {
    const needed = limits[name] + overheadBytes
    if (needed <= maxMessageBytes) continue
    refuse(
      `limits.${name} is ${limits[name]}, which with ${overheadBytes} bytes of headers does not fit the transport's ` +
        `largest message of ${maxMessageBytes} bytes: lower the limit or raise the transport's`,
    )
  }
  if (limits.appendEntries > MAX_ENTRIES_PER_MESSAGE) {
    refuse(
      `limits.appendEntries is ${limits.appendEntries}: a message carries at most ${MAX_ENTRIES_PER_MESSAGE} entries`,
    )
  }
  if (limits.commandBytes > limits.uncommittedBytes) {
    refuse(
      `limits.commandBytes is ${limits.commandBytes} and limits.uncommittedBytes is ${limits.uncommittedBytes}: ` +
        'commandBytes can be at most uncommittedBytes',
    )
  }
  return Object.freeze(limits)
}
