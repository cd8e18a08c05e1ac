// Checks that the calls of one process take effect in call order. After each start, a process writes rising numbers to
// new keys of its own, without awaiting the writes. A key's value must therefore never fall, whichever calls fail or
// are retried.
import type { Engine } from '../../../../dist/cluster/engine/engine.js'
import type { ReplicatedMap } from '../../../../dist/cluster/types.js'
import { ignore } from '../../../../dist/base/promises.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { AppliedEntry } from './layer-machine.js'

export const ORDER_MAP = 'steps'

export class OrderChecker {
  readonly #invariants: Invariants
  readonly #steps = new Map<string, number>()

  constructor(invariants: Invariants) {
    this.#invariants = invariants
  }

  /** Checks that no key's value has fallen. Called once for each entry, in log order. */
  applied({ state }: AppliedEntry): void {
    for (const { key, value } of state.parts.maps.table(ORDER_MAP)?.entries.values() ?? []) {
      const before = this.#steps.get(key) ?? 0
      const step = value as number
      if (step < before) {
        this.#invariants.fail('call-order', `call ${step} of ${key} took effect after its call ${before}`)
      }
      this.#steps.set(key, step)
    }
  }
}

interface StepWriterParts {
  readonly engine: Engine
  readonly map: ReplicatedMap<number>
  readonly key: string
  readonly random: SimulationRandom
  readonly isOver: () => boolean
}

/**
 * Writes rising numbers periodically during the fault phase. Also writes one whenever the cluster may have declared
 * this process dead, which can happen even after the faults end, because the calls in flight are then retried.
 */
export function writeSteps({ engine, map, key, random, isOver }: StepWriterParts): void {
  const { clock, state, aliveMs } = engine
  let last = 0
  const write = (): void => {
    const step = ++last
    map.set(key, step).catch(ignore)
    // `update` calls use a separate key, because a pending update would hold back all `set` calls of the main key.
    if (!random.chance(0.3)) return
    map.update(`${key}.updated`, () => 2 * step).catch(ignore)
    map.set(`${key}.updated`, 2 * step + 1).catch(ignore)
  }
  const repeat = (): void => {
    if (isOver()) return
    write()
    clock.schedule(clock.now() + random.between(0, aliveMs / 2), repeat)
  }
  for (const event of ['ended', 'restored'] as const) state.events.on(event, () => queueMicrotask(write))
  repeat()
}
