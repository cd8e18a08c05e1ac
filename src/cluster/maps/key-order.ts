// Keeps the changes of one map key in call order. An `update` is retried after a conflict, and a `cluster.write` may wait
// behind a burst of jobs, so a later change of their keys waits for them.
import type { Engine } from '../engine/engine.js'
import type { MapAnswer, MapCommand } from '../state/maps/maps.js'

interface MapKey {
  readonly map: string
  readonly key: string
}

/** What a call waits for, as named in its error. */
export const EARLIER_CHANGES = 'an earlier update or write of a map in this process'

/** Returns the key's subject in `Turns`. */
export function subjectOfKey({ map, key }: MapKey): string {
  return `${map.length}:${map}${key}`
}

/** The subject of all sets and deletes that wait. The later ones of any key wait too, so that none overtakes another. */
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
    // Not awaited, because the turn ends as soon as the engine has the command.
    return engine.propose('maps', command)
  } finally {
    engine.turns.end(turn)
  }
}
