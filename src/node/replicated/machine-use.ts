// Keeps a state machine that another node has used from getting the log twice. It is reset where that is certain to be
// right, and refused otherwise.
import { RaftError } from '../../base/errors.js'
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
}

/** The state machine, or one of its parts. */
interface UsedPart {
  readonly name: string
  readonly tree: Subtree
  readonly usage: Usage
}

const ADVICE = 'create a new state machine for each node and each restart'

const usages = processWide('state-machine-usages', () => new WeakMap<object, Usage>())

/** One node's use of a state machine and its parts. */
export class MachineUse {
  readonly #parts: readonly UsedPart[]
  readonly #warn: (message: string) => void

  /**
   * Create it before a state on disk is opened or a snapshot is restored, which would disturb another node.
   * @throws RaftError RAFT_LOCKED if another node uses the state machine
   */
  constructor(whole: Subtree, warn: (message: string) => void) {
    this.#warn = warn
    this.#parts = subtreesOf(whole).map(([name, tree]) => ({ name, tree, usage: usageOf(tree) }))
    const shared = this.#parts.find(({ tree, usage }) => !isCombined(tree) && usage.users.size > 0)
    if (shared !== undefined) {
      const text = `another node uses ${shared.name}, or has stopped while its \`apply\` or \`restore\` still runs`
      throw new RaftError('RAFT_LOCKED', `${text}: ${ADVICE}`)
    }
    for (const { tree, usage } of this.#parts) {
      usage.users.add(this)
      warnerOf.set(tree.given, warn)
    }
  }

  /**
   * Resets each used object that no snapshot has replaced. Call it before the stores are written.
   * @throws RaftError RAFT_INVALID_OPTION if one can't be reset
   */
  begin(storeId: string, hasSnapshot: boolean): void {
    const stale: UsedPart[] = []
    for (const part of this.#parts) {
      const isRestored = hasSnapshot && part.tree.wasInSnapshot !== false
      // A state on disk skips the commands that it already holds.
      if (isRestored || !part.usage.isChanged || isOnDisk(part.tree)) part.usage.storeId = storeId
      else stale.push(part)
    }
    // Check all parts first, so that a refusal leaves the others as they are. Only its parts hold a combined state.
    for (const part of stale) if (!mayReset(part, storeId) && !isCombined(part.tree)) refuseReuse(part)
    for (const part of stale) if (mayReset(part, storeId)) this.#reset(part)
  }

  /**
   * Records that the node has stopped.
   * @param lastChange - the latest `apply` or `restore`, which may still change a state in memory
   * @param isChanged - returns whether the state machine has received a command or a snapshot
   */
  end(lastChange: Promise<unknown> | null, isChanged: () => boolean): void {
    for (const { tree, usage } of this.#parts) {
      const release = (): void => {
        usage.users.delete(this)
        usage.isChanged ||= isChanged() && (!tree.isNew || tree.wasInSnapshot === true)
      }
      if (lastChange === null || isOnDisk(tree)) release()
      else lastChange.then(release, release)
    }
  }

  #reset(part: UsedPart): void {
    const onReplaced = (): void =>
      this.#warn(
        `The reset of ${part.name} replaced the objects of its large state, so earlier references to them are stale: take them from \`state\` again, or create a new state machine for each restart`,
      )
    if (!part.usage.reset?.(onReplaced)) refuseReuse(part)
    part.usage.isChanged = false
  }
}

function usageOf({ given }: Subtree): Usage {
  const origin = given[ORIGIN]
  const machine = origin?.machine ?? given
  return usages.getOrInsertComputed(machine, () => ({ reset: origin?.capture(), users: new Set() }))
}

function isCombined({ given }: Subtree): boolean {
  return given[ORIGIN]?.parts !== undefined
}

function isOnDisk(tree: Subtree): boolean {
  return tree.diskStates.size > 0 && !isCombined(tree)
}

/** A copy may hold more than the reset knows of, and another log may not have begun with the captured state. */
function mayReset({ tree: { given }, usage }: UsedPart, storeId: string): boolean {
  return given[ORIGIN]?.machine === given && usage.storeId === storeId && Boolean(usage.reset)
}

function refuseReuse({ name }: UsedPart): never {
  const text = `another node has already used ${name}, so commands would be applied twice`
  throw new RaftError('RAFT_INVALID_OPTION', `${text}: ${ADVICE}`)
}
