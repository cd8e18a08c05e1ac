// Reads from the state without the copy that `node.read` makes of its result. Entries and captured tables never change,
// and a copy of a table would hold every key and value.
import type { RaftNode, ReadOptions, ReadResult } from 'helios-raft'

/** Like `node.read` with a synchronous query, but the value is part of the state, so the caller must not change it. */
export async function readShared<T>(
  node: Pick<RaftNode, 'read'>,
  query: () => T,
  options: ReadOptions,
): Promise<ReadResult<T>> {
  let value: T | undefined
  const { index } = await node.read(() => void (value = query()), options)
  return { value: value as T, index }
}
