// The snapshot of `createStateMachine`: a MessagePack array of the format, the top-level fields of `initialState`, and
// the table. In format 2, row 0 ends with the records of transactions. Their keys are the numbers from 0, which can't be
// the name of a field.
import { msgpackCodec } from '../codec/msgpack.js'
import { RaftError } from '../base/errors.js'
import type { Steps } from '../node/application/steps.js'
import { decodeTable } from './decode-table.js'
import { MsgpackReader } from './msgpack-reader.js'
import type { Row } from './state-table.js'

/** What a snapshot holds. */
export interface DecodedState {
  /** The top-level fields of `initialState` in the program that wrote the snapshot. */
  readonly fields: readonly string[]
  /** The top-level fields of the state. */
  readonly values: ReadonlyMap<string, unknown>
  /** The replicated values that don't show in the state. */
  readonly records: readonly unknown[]
}

const FORMAT = 'helios-raft/state/1'
const FORMAT_WITH_RECORDS = 'helios-raft/state/2'

/** Returns the bytes of a snapshot that precede its table. */
export function startOf(fields: readonly string[], hasRecords = false): Uint8Array {
  // The last byte is the empty table.
  return msgpackCodec.encode([hasRecords ? FORMAT_WITH_RECORDS : FORMAT, fields, []]).subarray(0, -1)
}

/** Returns row 0 of a state, without the fields that a snapshot omits, and with its records. */
export function rootRowOf({ kind, contents }: Row, omitted: ReadonlySet<string>, records: readonly unknown[]): Row {
  const kept = contents.filter((_, at) => !omitted.has(contents[at - (at % 2)] as string))
  return { kind, contents: [...kept, ...records.flatMap((record, key) => [key, record])] }
}

/**
 * Decodes a snapshot. Empties `pieces`, so that each can be collected as soon as it is copied.
 * @param state - the target for any reference from the state to its own root; it isn't changed
 * @throws RaftError RAFT_VERSION
 */
export function* decode(pieces: Uint8Array[], state: object): Steps<DecodedState> {
  let end = pieces.reduce((sum, { length }) => sum + length, 0)
  const reader = new MsgpackReader(new Uint8Array(end))
  for (let piece = pieces.pop(); piece !== undefined; piece = pieces.pop()) {
    end -= piece.length
    reader.bytes.set(piece, end)
    yield
  }
  try {
    const [format, fields] = reader.array() === 3 ? reader.values(2) : []
    if (format === FORMAT || format === FORMAT_WITH_RECORDS) {
      const values = yield* decodeTable(reader, state)
      return { fields: fields as string[], values, records: takeRecords(values) }
    }
  } catch {
    // An undecodable snapshot is reported below as RAFT_VERSION, not RAFT_CORRUPTION, because its checksum was valid.
  }
  throw new RaftError(
    'RAFT_VERSION',
    'the snapshot was not written by createStateMachine, or by a newer release of it: start the program that wrote it',
  )
}

function takeRecords(root: Map<unknown, unknown>): readonly unknown[] {
  const records: unknown[] = []
  for (let key = 0; root.has(key); key++) {
    records.push(root.get(key))
    root.delete(key)
  }
  return records
}

/**
 * Adds the fields that were added to `initialState` after the snapshot was written. They are ordered as in `initial`,
 * to match a node that replays the log, because a digest or a loop over the state can observe the order.
 */
export function withNewFields(
  { fields, values }: DecodedState,
  initial: DecodedState['values'],
): DecodedState['values'] {
  const notDeleted = [...initial].filter(([key]) => values.has(key) || !fields.includes(key))
  return new Map([...notDeleted, ...values])
}
