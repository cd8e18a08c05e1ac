// The in-memory state of the append-only log: its shape, hard state, identity, configuration entries, and the index
// range in each segment. Pure: each change produces a new state, both when writing and during recovery.
import type { HardState, LogEntry, LogIndex } from '../../core/types.js'
import type { LogWrite, RestoredLog, StoreIdentity } from '../../interfaces/log-store.js'
import { EMPTY_SHAPE, isConfiguration, type LogShape, restoredShape, shapeAfter, shapeCompacted } from '../log-shape.js'

/** An index range stored in one segment. It extends from `first` to the next piece, or to the end of the log. */
export interface Piece {
  readonly first: LogIndex
  readonly segment: number
}

export interface LogState {
  readonly shape: LogShape
  readonly hardState: HardState
  readonly identity: StoreIdentity | null
  /** The configuration entries in the log, one for each index in `shape.configurations`. */
  readonly configurations: readonly LogEntry[]
  /** Index ranges by segment, ascending in both index and segment number. None is empty. */
  readonly pieces: readonly Piece[]
}

/** A change to the log: either a write or a compaction. */
export interface Change extends LogWrite {
  readonly compactTo?: LogIndex
}

export const NEW_STATE: LogState = Object.freeze({
  shape: EMPTY_SHAPE,
  hardState: Object.freeze({ currentTerm: 0, votedFor: null }),
  identity: null,
  configurations: Object.freeze([]),
  pieces: Object.freeze([]),
})

/** The result of validating a log write or compaction, which is needed to apply it. */
interface Accepted {
  /** The log's bounds, terms and configuration indexes after the write or compaction, as returned by `checkedShape`. */
  readonly shape: LogShape
  /** Number of the segment that receives the change's entries. */
  readonly segment: number
}

/** Returns the shape of the log after a change. Throws RAFT_INVARIANT if the change doesn't fit the log. */
export function checkedShape(state: LogState, change: Change): LogShape {
  const written = shapeAfter(state.shape, change)
  return change.compactTo === undefined ? written : shapeCompacted(written, change.compactTo)
}

/** Returns the state after a change. The result shares no memory with the change. */
export function stateAfter(state: LogState, change: Change, { shape, segment }: Accepted): LogState {
  return {
    shape,
    hardState: change.hardState === undefined ? state.hardState : { ...change.hardState },
    identity: change.identity === undefined ? state.identity : { ...change.identity },
    configurations: configurationsAfter(state, change, shape),
    pieces: piecesAfter(state, change, { shape, segment }),
  }
}

/** Converts the state to the result of `LogStore.open`. */
export function restoredLog({ shape, hardState, identity, configurations }: LogState): RestoredLog {
  return {
    ...restoredShape(shape),
    hardState: { ...hardState },
    identity: identity === null ? null : { ...identity },
    configurations: configurations.map(copyOf),
  }
}

function configurationsAfter(state: LogState, change: Change, shape: LogShape): readonly LogEntry[] {
  if (shape.configurations === state.shape.configurations) return state.configurations
  const added = (change.entries ?? []).filter(isConfiguration)
  const known = new Map([...state.configurations, ...added].map((entry) => [entry.index, entry]))
  return shape.configurations.flatMap((index) => {
    const entry = known.get(index)
    return entry === undefined ? [] : [added.includes(entry) ? copyOf(entry) : entry]
  })
}

function piecesAfter(
  state: LogState,
  { entries = [], resetTo }: Change,
  { shape, segment }: Accepted,
): readonly Piece[] {
  const [first] = entries
  const before = resetTo === undefined ? state.pieces : []
  const last = before.at(-1)
  const continues = first === undefined || (last?.segment === segment && first.index === state.shape.lastIndex + 1)
  if (continues && before === state.pieces && shape.baseIndex === state.shape.baseIndex) return state.pieces
  const pieces = first === undefined ? [...before] : before.filter((piece) => piece.first < first.index)
  if (first !== undefined && pieces.at(-1)?.segment !== segment) pieces.push({ first: first.index, segment })
  return pieces.filter((_, at) => (pieces[at + 1]?.first ?? shape.lastIndex + 1) > shape.baseIndex + 1)
}

function copyOf({ index, term, type, timestamp, data }: LogEntry): LogEntry {
  // Copy with `new Uint8Array`, because `slice()` on a Buffer returns a view, not a copy.
  return { index, term, type, timestamp, data: new Uint8Array(data) }
}
