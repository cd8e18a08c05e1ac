// Walks through the content of a snapshot or backup without its state machine. It recognizes the library's own formats
// by their first bytes, and skips everything else.
import { takeCheckpointHeader } from '../../node/states-on-disk/checkpoint-header.js'
import { ChunkBuffer } from '../../node/platform/chunk-buffer.js'
import { takeSessions } from '../../node/replicated/session-snapshot.js'
import { readTable, SectionReader } from '../../state-machines/sections.js'

const MAGIC_BYTES = 8
const COMBINED = 'HRSTPART'
const LEVEL_STATE = 'HRSTLEVL'
/** The name of a state that isn't a part, as for its folder. */
export const MAIN = 'main'

export interface SnapshotParts {
  /** The parts of a combined state machine. The name of a nested part is its path. */
  readonly parts: readonly string[]
  readonly levelStates: readonly string[]
}

/** Receives the snapshot of a LevelState, and may leave it unread. */
export type LevelVisitor = (name: string, chunks: AsyncIterable<Uint8Array>) => Promise<void>

/** Reads the stream to its end, where its digest is checked. @throws RaftError RAFT_CORRUPTION, RAFT_VERSION */
export async function walkSnapshot(chunks: AsyncIterable<Uint8Array>, onLevel?: LevelVisitor): Promise<SnapshotParts> {
  const parts: string[] = []
  const levelStates: string[] = []
  const walk = async (pieces: ChunkBuffer, path: readonly string[]): Promise<void> => {
    const magic = (await pieces.has(MAGIC_BYTES)) ? String.fromCharCode(...pieces.peek(MAGIC_BYTES)) : ''
    if (magic === LEVEL_STATE) {
      const name = path.join('/') || MAIN
      levelStates.push(name)
      await onLevel?.(name, pieces.rest())
    }
    for (const { name } of magic === COMBINED ? await readTable(pieces) : []) {
      parts.push([...path, name].join('/'))
      // No section counts as the last one, because a wrapper may have appended bytes of its own.
      await walk(new ChunkBuffer(new SectionReader(pieces, false).chunks(), 'a part'), [...path, name])
    }
    for await (const _ of pieces.rest());
  }
  const pieces = new ChunkBuffer(chunks, 'the snapshot')
  try {
    await takeCheckpointHeader(pieces)
    await takeSessions(pieces)
    await walk(pieces, [])
    return { parts, levelStates }
  } finally {
    await pieces.close()
  }
}
