// Keeps a state machine that an earlier node has used from getting the log twice unnoticed. It is reset where that is
// certain to be right. Any other reuse only causes a warning, because a program with idempotent commands works.
import { processWide } from '../../base/process-wide.js'
import { ORIGIN, type Reset, type Subtree, subtreesOf, warnerOf } from '../application/machine-tree.js'

/** What the nodes of this process have done with one object. */
interface Usage {
  /** Brings back the state at the first start, if that is possible. */
  readonly reset: Reset | null | undefined
  /** The nodes that may still change the state. */
  readonly users: Set<object>
  /** The store whose log the state reflects. */
  storeId?: string
  isChanged?: boolean
  hasWarned?: boolean
}

const usages = processWide('state-machine-usages', () => new WeakMap<object, Usage>())

/** One node's use of a state machine and its parts. Create it before a snapshot is restored. */
export class MachineUse {
  readonly #parts: readonly (readonly [string, Subtree, Usage])[]
  readonly #warn: (message: string) => void

  constructor(tree: Subtree, warn: (message: string) => void) {
    this.#warn = warn
    this.#parts = subtreesOf(tree).map(([name, part]) => [name, part, usageOf(part)])
  }

  /** Resets each used object, or warns of it. Called before the log is replayed. */
  begin(storeId: string, hasSnapshot: boolean): void {
    for (const [name, { given, diskStates, wasInSnapshot = true }, usage] of this.#parts) {
      const origin = given[ORIGIN]
      const isShared = usage.users.size > 0
      usage.users.add(this)
      warnerOf.set(given, this.#warn)
      const onReplaced = (): void =>
        this.#warn(
          `The reset of ${name} replaced the objects of its large state, so earlier references to them are stale: take them from \`state\` again, or create a new state machine for each restart`,
        )
      if (!isShared && ((hasSnapshot && wasInSnapshot) || !usage.isChanged)) {
        usage.storeId = storeId
      } else if (origin?.machine === given && !isShared && usage.storeId === storeId && usage.reset?.(onReplaced)) {
        usage.isChanged = false
      } else if (!usage.hasWarned && !origin?.parts && diskStates.size === 0) {
        // A combined state machine leaves the warning to its parts, and a state on disk skips what it already holds.
        usage.hasWarned = true
        this.#warn(
          `Another node has already used ${name}, so commands may be applied twice and replicas may differ: create a new state machine for each node and each restart`,
        )
      }
    }
  }

  /** Records that the node no longer changes the state. @param isChanged - whether it ever did */
  end(isChanged: boolean): void {
    for (const [, , usage] of this.#parts) {
      usage.users.delete(this)
      usage.isChanged ||= isChanged
    }
  }
}

function usageOf({ given }: Subtree): Usage {
  const origin = given[ORIGIN]
  const machine = origin?.machine ?? given
  const usage = usages.get(machine) ?? { reset: origin?.capture(), users: new Set() }
  usages.set(machine, usage)
  return usage
}
