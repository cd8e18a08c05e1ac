// Checks that the application's `restore` reads its whole snapshot. Otherwise the node would run with a part of its
// state, and its next snapshot would destroy the rest.
import { RaftError, textOf } from '../../base/errors.js'

type Chunks = AsyncIterable<Uint8Array>

/**
 * Passes the chunks to `restore`, and then reads them to their end. `restore` must have taken every byte by the time it
 * resolves, but needn't have seen the end.
 * @param name - what an error calls the state machine
 * @throws what `restore` throws; RaftError RAFT_STATE_MACHINE if it resolved, so that its old state is gone
 */
export async function restoreCompletely(
  chunks: Chunks,
  restore: (chunks: Chunks) => Promise<void>,
  name: string = 'the state machine',
): Promise<void> {
  const source = new CountedChunks(chunks)
  await restore(source.chunks())
  const { readBytes } = source
  try {
    for await (const _ of source.chunks());
  } catch (error) {
    const text = `the \`restore\` of ${name} did not read to the end, and the snapshot is damaged (${textOf(error)})`
    throw new RaftError('RAFT_STATE_MACHINE', text, { cause: error })
  }
  if (source.readBytes === readBytes) return
  throw new RaftError(
    'RAFT_STATE_MACHINE',
    `the \`restore\` of ${name} read only ${readBytes} of its ${source.readBytes} bytes: read and await all chunks, including any padding`,
  )
}

/** A stream that counts its bytes, and stays open when a reader leaves its loop. */
class CountedChunks {
  readBytes = 0
  readonly #iterator: AsyncIterator<Uint8Array>

  constructor(chunks: Chunks) {
    this.#iterator = chunks[Symbol.asyncIterator]()
  }

  async *chunks(): AsyncGenerator<Uint8Array, void> {
    for (let next = await this.#iterator.next(); next.done !== true; next = await this.#iterator.next()) {
      this.readBytes += next.value.length
      yield next.value
    }
  }
}
