// Walks through the content of a snapshot or backup without its state machine. It recognizes the library's own formats
// by their first bytes, and skips everything else.
import { takeCheckpointHeader } from '../../node/states-on-disk/checkpoint-header.js'
import { ChunkBuffer } from '../../base/chunk-buffer.js'
import { takeSessions } from '../../node/replicated/session-snapshot.js'
import { readTable, SectionReader } from '../../state-machines/sections.js'

const COMBINED = 'HRSTPART'
const LEVEL_STATE = 'HRSTLEVL'
/** A MessagePack array of three, and the name of the format up to its number. */
const PLAIN_STATE = '\x93\xb3helios-raft/state/'
/** The name of a state that isn't a part, as for its folder. */
export const MAIN = 'main'

export interface SnapshotParts {
  /** The parts of a combined state machine. The name of a nested part is its path. */
  readonly parts: readonly string[]
  readonly levelStates: readonly string[]
}

/** A state that has no parts. A plain one is from `createStateMachine`. */
export interface FoundState {
  readonly name: string
  readonly format: 'level' | 'plain' | 'unknown'
}

/** Receives the snapshot of each state, and may leave it unread. */
export type StateVisitor = (state: FoundState, chunks: AsyncIterable<Uint8Array>) => Promise<void>

/** Reads the stream to its end, where its digest is checked. @throws RaftError RAFT_CORRUPTION, RAFT_VERSION */
export async function walkSnapshot(chunks: AsyncIterable<Uint8Array>, onState?: StateVisitor): Promise<SnapshotParts> {
  const parts: string[] = []
  const levelStates: string[] = []
  const walk = async (pieces: ChunkBuffer, path: readonly string[]): Promise<void> => {
    if (await beginsWith(pieces, COMBINED)) {
      for (const { name } of await readTable(pieces)) {
        parts.push([...path, name].join('/'))
        // No section counts as the last one, because a wrapper may have appended bytes of its own.
        await walk(new ChunkBuffer(new SectionReader(pieces, false).chunks(), 'a part'), [...path, name])
      }
    } else {
      const name = path.join('/') || MAIN
      const format = await formatOf(pieces)
      if (format === 'level') levelStates.push(name)
      await onState?.({ name, format }, pieces.rest())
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

async function formatOf(pieces: ChunkBuffer): Promise<FoundState['format']> {
  if (await beginsWith(pieces, LEVEL_STATE)) return 'level'
  return (await beginsWith(pieces, PLAIN_STATE)) ? 'plain' : 'unknown'
}

async function beginsWith(pieces: ChunkBuffer, magic: string): Promise<boolean> {
  return (await pieces.has(magic.length)) && String.fromCharCode(...pieces.peek(magic.length)) === magic
}
