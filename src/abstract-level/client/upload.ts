// Sends a write that doesn't fit in one log entry as an upload: in parts, and then a command that commits them (see
// `state/uploads.ts`).
import { ignore } from '../../base/promises.js'
import { hasCode } from '../../base/values.js'
import { LevelError } from '../errors.js'
import { LEVEL_LIMITS } from '../limits.js'
import {
  type Conflicts,
  encodeBatch,
  type Pair,
  sizeOfBatch,
  sizeOfPair,
  tickCommand,
  writeCommand,
} from '../write-command.js'
import type { Link } from './link.js'

/**
 * An upload is lost if its writer pauses, or if a history begins meanwhile. The write is sent at most this many times.
 */
const MAX_ATTEMPTS = 3
/** An upper bound on what a command, its session and its part add to the pairs in a log entry. */
export const COMMAND_OVERHEAD_BYTES = 384

export interface LargeWrite {
  readonly conditions: readonly Pair[]
  /** Returns the same writes at every call. */
  writes(): Iterable<Pair>
}

/** Resolves once the write is applied or has conflicted. @throws LevelError */
export async function upload(link: Link, write: LargeWrite): Promise<Conflicts> {
  let partBytes = Math.min(LEVEL_LIMITS.groupBytes, link.commandBytes() - COMMAND_OVERHEAD_BYTES)
  if (sizeOfBatch({ conditions: write.conditions, writes: [] }) > link.commandBytes() - COMMAND_OVERHEAD_BYTES) {
    throw tooLargeError("the keys that the write depends on don't fit in a log entry: read fewer in one transaction")
  }
  for (let attempt = 1; attempt <= MAX_ATTEMPTS;) {
    try {
      const conflicts = await send(link, write, partBytes)
      if (conflicts !== null) return conflicts
      attempt += 1
    } catch (error) {
      // The leader's limit may be lower than this node's. `partsOf` ends the halving.
      if (!(error instanceof LevelError && isRefusedAsTooLarge(error) && error.cause !== undefined)) throw error
      partBytes = Math.floor(partBytes / 2)
    }
  }
  const text = `a large write was aborted ${MAX_ATTEMPTS} times, because its parts were over ${LEVEL_LIMITS.uploadIdleMs} ms apart`
  throw new LevelError('LEVEL_CONNECTION_LOST', `${text}: check the cluster and this process, and try again`, {
    retryable: true,
  })
}

/**
 * LEVEL_TOO_LARGE alone doesn't make resending safe. A new leader with a lower size limit may refuse a command that the
 * previous leader already appended.
 */
export function isRefusedAsTooLarge(error: unknown): boolean {
  return error instanceof LevelError && error.code === 'LEVEL_TOO_LARGE' && error.outcome === 'rejected'
}

/** Resolves with null if the upload was lost. */
async function send(link: Link, { conditions, writes }: LargeWrite, partBytes: number): Promise<Conflicts | null> {
  let id = 0
  let offset = 0
  try {
    await mergeEarlier(link)
    for (const part of partsOf(writes(), partBytes)) {
      const command = writeCommand([encodeBatch({ conditions: [], writes: part })], { type: 'stage', id, offset })
      const staged = await link.propose<number | null>(command)
      if (staged === null) return null
      id = staged
      offset = offset + 1
    }
  } catch (error) {
    // Without a majority, the upload expires by itself.
    if (id !== 0 && !hasCode(error, 'LEVEL_CONNECTION_LOST')) {
      await link.propose(writeCommand([], { type: 'abort', id })).catch(ignore)
    }
    if (!(error instanceof LevelError) || error.outcome === 'rejected') throw error
    const text = `a large write failed with ${error.code} before its commit, so it is safe to repeat`
    throw new LevelError(error.code, text, { cause: error.cause, retryable: true })
  }
  return await link.propose(writeCommand([encodeBatch({ conditions, writes: [] })], { type: 'commit', id, offset }))
}

/** Waits until the uploads that have ended are merged or deleted. Otherwise fast writers would pile up overlays. */
async function mergeEarlier(link: Link): Promise<void> {
  const pending = (): number[] =>
    (link.store.catalog.header?.uploads ?? []).flatMap(({ id, stage }) => (stage === 'open' ? [] : id))
  const earlier = pending()
  while (pending().some((id) => earlier.includes(id))) {
    // Any tick merges deletions, so only puts need the kind that is refused while disk space is short.
    const next = link.store.catalog.header?.uploads.find(({ stage }) => stage === 'committed')
    await link.propose(tickCommand(next?.hasPuts === true)).catch((error: unknown) => {
      if (!(error instanceof LevelError && error.code === 'LEVEL_NO_SPACE')) throw error
      const text = 'an earlier large write waits for disk space: free some, or delete with clear or smaller batches'
      throw new LevelError(error.code, text, { cause: error.cause })
    })
  }
}

/** Splits writes into parts of bounded size. A value that doesn't fit in one is sent in fragments of equal size. */
function* partsOf(writes: Iterable<Pair>, partBytes: number): Generator<Pair[]> {
  let part: Pair[] = []
  let sizeBytes: number = 0
  for (const write of writes) {
    for (const pair of sizeOfPair(write) > partBytes ? fragmentsOf(write, partBytes) : [write]) {
      if (sizeBytes + sizeOfPair(pair) > partBytes || part.length === LEVEL_LIMITS.stepKeys) {
        yield part
        part = []
        sizeBytes = 0
      }
      part.push(pair)
      sizeBytes += sizeOfPair(pair)
    }
  }
  yield part
}

function* fragmentsOf([key, value, details]: Pair, partBytes: number): Generator<Pair> {
  const whole = { expiry: details?.expiry ?? 0, sizeBytes: value?.length ?? 0, offset: 0 }
  const fragmentBytes = partBytes - sizeOfPair([key, null, whole])
  if (value === null || fragmentBytes < partBytes / 2) {
    throw tooLargeError(`a key of a large write takes ${key.length} bytes, more than half of a part: shorten it`)
  }
  for (let offset = 0; offset < value.length; offset += fragmentBytes) {
    yield [key, value.subarray(offset, offset + fragmentBytes), { ...whole, offset }]
  }
}

function tooLargeError(text: string): LevelError {
  return new LevelError('LEVEL_TOO_LARGE', `${text}, or raise limits.commandBytes on every node`)
}
