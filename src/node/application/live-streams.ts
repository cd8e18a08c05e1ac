// Tracks whether the stream of a snapshot may still read the live state. Commands must wait for as long as it may:
// otherwise the snapshot would include later ones, and a restart would apply them a second time (H52).
import { processWide } from '../../base/process-wide.js'
import { isBytes } from '../../base/values.js'
import type { SnapshotData, StateMachine } from '../../interfaces/state-machine.js'

/** Returns whether a stream that hasn't ended may still read the live state. Once false, it stays false. */
export type IsLive = () => boolean

/** For a stream whose content was fixed when it began. */
export const CAPTURED: IsLive = () => false
const LIVE: IsLive = () => true

/**
 * What the library knows about its own streams. It belongs to the stream and not to the state machine, because a wrapper
 * that builds another stream may add live state of its own.
 */
const liveStreams: WeakMap<object, IsLive> = processWide('live-streams', () => new WeakMap())

/** Records for how long a stream of the library reads the live state, and returns the stream. */
export function markStream<Stream extends object>(stream: Stream, isLive: IsLive): Stream {
  liveStreams.set(stream, isLive)
  return stream
}

/**
 * Returns for how long the result of a `snapshot` call reads the live state.
 * @param machine - the state machine that returned it, as `findDisks` has wrapped it
 */
export function liveReadingOf(machine: Pick<StateMachine, 'concurrentSnapshots'>, snapshot: SnapshotData): IsLive {
  if (isBytes(snapshot)) return CAPTURED
  return liveStreams.get(snapshot) ?? (machine.concurrentSnapshots === true ? CAPTURED : LIVE)
}
