// Keeps the changes to one map key in call order. An `update` may be retried after a conflict, and a `cluster.write`
// may be queued after a burst of jobs, so later changes to their keys must wait for them.
import type { Engine } from '../engine/engine.js'
import type { MapAnswer, MapCommand } from '../state/maps/maps.js'

interface MapKey {
  readonly map: string
  readonly key: string
}

/** Describes the earlier calls that a map change waits for, in its timeout error. */
export const EARLIER_CHANGES = 'an earlier update or write of a map in this process'

/** Returns the string that identifies a map key in `Turns`, which orders the calls on that key. */
export function subjectOfKey({ map, key }: MapKey): string {
  return `${map.length}:${map}${key}`
}

/**
 * The ordering key (`Turns` subject) shared by all delayed sets and deletes. Later sets and deletes of any map key wait
 * on it, to stay in call order.
 */
const HELD_CHANGES = 'held changes'

/**
 * Proposes a set or delete after the earlier changes of its key, and after all earlier sets and deletes.
 * @throws RaftError, the same as `Engine.propose`
 */
export function proposeChange(engine: Engine, command: MapCommand): Promise<MapAnswer> {
  if (engine.turns.isIdle) return engine.propose('maps', command)
  return proposeAfter([subjectOfKey(command), HELD_CHANGES], engine, command)
}

/** Like `proposeChange`, for a session store or cache, whose keys are independent and must not wait for each other. */
export function proposeStoreChange(engine: Engine, command: MapCommand): Promise<MapAnswer> {
  if (engine.turns.isIdle) return engine.propose('maps', command)
  return proposeAfter([subjectOfKey(command)], engine, command)
}

async function proposeAfter(subjects: readonly string[], engine: Engine, command: MapCommand): Promise<MapAnswer> {
  if (subjects.every((subject) => engine.turns.lastOf(subject) === undefined)) return engine.propose('maps', command)
  const turn = engine.turns.take(subjects)
  try {
    await engine.turns.wait(turn, EARLIER_CHANGES)
    // Don't await the proposal: later calls may continue as soon as the engine has the command.
    return engine.propose('maps', command)
  } finally {
    engine.turns.end(turn)
  }
}
