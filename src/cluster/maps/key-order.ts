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

/** Returns the string that identifies a map key in `SubjectOrder`, which orders the calls on that key. */
export function subjectOfKey({ map, key }: MapKey): string {
  return `${map.length}:${map}${key}`
}

/**
 * The subject (see `SubjectOrder`) that all delayed sets and deletes share. Later sets and deletes of any map key wait
 * on it, to stay in call order.
 */
const HELD_CHANGES = 'held changes'

/**
 * Proposes a set or delete after the earlier changes of its key, and after all earlier sets and deletes.
 * @throws RaftError, the same as `Engine.propose`
 */
export function proposeChange(engine: Engine, command: MapCommand): Promise<MapAnswer> {
  if (engine.subjectOrder.isIdle) return engine.propose('maps', command)
  return proposeAfter([subjectOfKey(command), HELD_CHANGES], engine, command)
}

/** Like `proposeChange`, for a session store or cache, whose keys are independent and must not wait for each other. */
export function proposeStoreChange(engine: Engine, command: MapCommand): Promise<MapAnswer> {
  if (engine.subjectOrder.isIdle) return engine.propose('maps', command)
  return proposeAfter([subjectOfKey(command)], engine, command)
}

async function proposeAfter(subjects: readonly string[], engine: Engine, command: MapCommand): Promise<MapAnswer> {
  if (subjects.every((subject) => engine.subjectOrder.lastOf(subject) === undefined)) {
    return engine.propose('maps', command)
  }
  const ticket = engine.subjectOrder.take(subjects)
  try {
    await engine.subjectOrder.wait(ticket, EARLIER_CHANGES)
    // Don't await the proposal: later calls may continue as soon as the engine has the command.
    return engine.propose('maps', command)
  } finally {
    engine.subjectOrder.end(ticket)
  }
}
