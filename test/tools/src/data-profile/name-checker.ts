// Checks that the versions of a map keep increasing, even if its name was freed and taken again, and that the records of
// the node-cron coordinator are never refused.
import { CRON_MAP } from '../../../../dist/cluster/state/reserved.js'
import { RECLAIM_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'
import type { CheckerWorld } from './checker-world.js'

export class NameChecker {
  readonly #world: CheckerWorld
  /** The version of each map's last write. */
  readonly #versions = new Map<string, number>()

  constructor(world: CheckerWorld) {
    this.#world = world
  }

  /** Called once for each command, in log order. */
  applied({ index, command, answer, state }: AppliedEntry): void {
    const { invariants, coverage } = this.#world
    const isCron =
      (command[0] === 'maps' && command[2].map === CRON_MAP) || (command[0] === 'orders' && 'isReserved' in command[2])
    if (isCron && answer.type === 'full' && state.versionInForce >= RECLAIM_VERSION) {
      invariants.fail('no-starvation', `at entry ${index} a record of cron is refused`)
    }
    if (command[0] !== 'maps' || command[2].type === 'mark' || answer.type !== 'changed') return
    const { map } = command[2]
    const before = this.#versions.get(map) ?? 0
    this.#versions.set(map, answer.version)
    if (before > 0 && before <= state.parts.maps.floor) coverage.count('data.map.writtenAfterDrop')
    if (answer.version <= before) {
      invariants.fail('version-increases', `at entry ${index} '${map}' gets version ${answer.version} after ${before}`)
    }
  }
}
