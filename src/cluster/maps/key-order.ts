// Keeps the changes of one map key in call order. An `update` is retried after a conflict, and a `cluster.write` may wait
// behind a burst of jobs, so a later change of their keys waits for them.
import type { Engine } from '../engine/engine.js'
import type { MapAnswer, MapCommand } from '../state/maps/maps.js'

interface MapKey {
  readonly map: string
  readonly key: string
}

/** What a call waits for, as named in its error. */
export const EARLIER_CHANGES = 'an earlier update or write of the same key in this process'

/** Returns the key's subject in `Turns`. */
export function subjectOfKey({ map, key }: MapKey): string {
  return `${map.length}:${map}${key}`
}

/** Proposes a change after the earlier changes of its key. @throws RaftError, the same as `Engine.propose` */
export function proposeChange(engine: Engine, command: MapCommand): Promise<MapAnswer> {
  const { turns } = engine
  const isFree = turns.isIdle || turns.lastOf(subjectOfKey(command)) === undefined
  return isFree ? engine.propose('maps', command) : proposeInTurn(engine, command)
}

async function proposeInTurn(engine: Engine, command: MapCommand): Promise<MapAnswer> {
  const turn = engine.turns.take([subjectOfKey(command)])
  try {
    await engine.turns.wait(turn, EARLIER_CHANGES)
    // Not awaited, because the turn ends as soon as the engine has the command.
    return engine.propose('maps', command)
  } finally {
    engine.turns.end(turn)
  }
}
