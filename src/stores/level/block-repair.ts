// Repairs a LevelDB table whose damaged block holds only entries that a snapshot covers, by overwriting that block with
// an empty one of the same size. LevelDB can't skip a damaged block: it fails, or crashes, when it merges the table.
import { copyFile, lstat, open, readlink, unlink } from 'node:fs/promises'
import type { LogIndex } from '../../core/types.js'
import { crc32c, masked } from './crc32c.js'
import { indexOf, TABLE } from './keys.js'
import type { BlockHandle, DamagedBlock } from './table.js'

/** Size of the sequence number and type that LevelDB appends to each key in a table. */
const KEY_SUFFIX_BYTES = 8
const CRC_BYTES = 4

/**
 * Returns the highest log index that a damaged block may contain; null if it may contain records other than log
 * entries.
 */
export function lastIndexIn(
  { afterKey, upToKey }: DamagedBlock,
  { smallestKey, largestKey }: { readonly smallestKey: Uint8Array; readonly largestKey: Uint8Array },
): LogIndex | null {
  if ((afterKey ?? smallestKey)[0] !== TABLE.entry) return null
  // LevelDB may shorten a block's upper bound in the table index, so fall back to the table's largest key.
  const key = upToKey[0] === TABLE.entry ? upToKey : largestKey
  if (key[0] !== TABLE.entry) return null
  const bound = new Uint8Array(1 + 8)
  bound.set(key.subarray(0, Math.min(bound.length, key.length - KEY_SUFFIX_BYTES)))
  return indexOf(bound)
}

/** Keeps a repair in a scratch copy from reaching the original table. A table that was copied keeps its repairs. */
export async function replaceLinkWithCopy(path: string): Promise<void> {
  if (!(await lstat(path)).isSymbolicLink()) return
  const original = await readlink(path)
  await unlink(path)
  await copyFile(original, path)
}

/**
 * Durably overwrites a block with an empty one. If this is interrupted, the block stays damaged and the next startup
 * retries.
 */
export async function emptyBlock(path: string, { offset, bytes }: BlockHandle): Promise<void> {
  // All zeros is a valid empty block: no restart points, followed by the type byte for "uncompressed".
  const block = Buffer.alloc(bytes + 1 + CRC_BYTES)
  block.writeUInt32LE(masked(crc32c(block, 0, bytes + 1)), bytes + 1)
  const file = await open(path, 'r+')
  try {
    await file.write(block, 0, block.length, offset)
    await file.sync()
  } finally {
    await file.close()
  }
}
