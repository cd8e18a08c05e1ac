// Checks every configuration of a simulated cluster against §6: which transitions are legal and when, which
// configuration a node uses, and which nodes a leader needs. It computes majorities independently of the library.
import type { CoreView } from '../../core/state.js'
import type { Configuration, LogIndex, NodeId, Term } from '../../core/types.js'
import type { IndexedConfiguration, CheckerContext } from './committed-log.js'

/** Checks the configurations of one simulation. */
export class ConfigurationChecker {
  /** The node that bootstrapped the cluster; null until then. */
  #bootstrapNode: NodeId | null = null
  readonly #context: CheckerContext
  #version = 0

  constructor(context: CheckerContext) {
    this.#context = context
  }

  /**
   * Incremented whenever the effective configuration changes on any node, which invalidates previously computed
   * results.
   */
  get version(): number {
    return this.#version + this.#context.committed.configurations.length
  }

  /** Returns the configuration in effect at `index` of the committed log. */
  committedAt(index: LogIndex): IndexedConfiguration | null {
    return this.#context.committed.configurationAt(index) ?? null
  }

  /** The newest committed configuration. */
  get newest(): IndexedConfiguration | null {
    return this.committedAt(this.#context.committed.lastIndex)
  }

  /**
   * Checks that the leader of `term` was allowed to append the configuration `held` as the successor of `before`.
   * Called once the entries committed in the same step have been recorded.
   */
  appended(
    id: NodeId,
    held: IndexedConfiguration,
    { before, term }: { before: IndexedConfiguration | null; term: Term },
  ): void {
    const { committed } = this.#context
    if (before === null) return this.#checkBootstrap(id, held, term)
    const at = `${id}: the configuration at ${held.index}`
    const problem = stepProblem(before.configuration, held.configuration)
    if (problem !== null) return this.#fail(`${at} ${problem} (§6)`)
    if (committed.configurationAt(before.index)?.index !== before.index) {
      return this.#fail(`${at} was appended before the one at ${before.index} was committed`) // H40, H42
    }
    if ((committed.at(committed.lastIndex)?.entry.term ?? 0) < term) {
      this.#fail(`${at} was appended before an entry of its term ${term} was committed`) // H39
    }
  }

  /**
   * Checks the first configuration of a log. A single node bootstraps the cluster, with itself as the only member. That
   * node may bootstrap a second time only if its first entry was lost before any other node received it.
   */
  #checkBootstrap(id: NodeId, { index, configuration }: IndexedConfiguration, term: Term): void {
    const { committed } = this.#context
    const at = `${id}: a log begins at ${index} in term ${term}`
    const first = committed.at(1)?.entry
    if (first !== undefined && first.term !== term) return this.#fail(`${at}, the committed one in term ${first.term}`)
    const voters = describe(configuration)
    if (index !== 1 || (this.#bootstrapNode ?? voters) !== voters || voters.includes(',')) {
      return this.#fail(`${at} with the voters ${voters}, founded by ${this.#bootstrapNode ?? 'nobody'}`)
    }
    this.#bootstrapNode = voters
  }

  /** Called after each step of a core, which must use the newest configuration in its log, committed or not (H43). */
  checkEffective(id: NodeId, { log, quorum }: CoreView, due: IndexedConfiguration | null): void {
    const held = log.configurations.at(-1)
    if (held?.index !== due?.index) {
      const problem = `it holds the configuration of ${held?.index ?? 'nowhere'} in force, the newest is that of ${due?.index ?? 'nowhere'}`
      return this.#context.fail('configuration-in-force', `${id}: ${problem}`) // H43
    }
    if (due === null) return
    const [incoming, outgoing] = halvesOf(due.configuration)
    if (isSame(quorum.incoming, incoming) && isSame(quorum.outgoing, outgoing)) return
    const counted = [quorum.incoming, quorum.outgoing].map((half) => half.join(',')).join(' and ')
    const problem = `it counts ${counted}, the configuration of ${due.index} has ${describe(due.configuration)}`
    this.#context.fail('configuration-in-force', `${id}: ${problem}`) // H41
  }

  /** Records that the effective configuration of some log has changed. */
  changed(): void {
    this.#version += 1
  }

  #fail(problem: string): void {
    this.#context.fail('legal-configuration', problem)
  }
}

/** Returns whether the nodes that satisfy `has` form a majority of each half of the configuration. */
export function isQuorumOf(configuration: Configuration, has: (id: NodeId) => boolean): boolean {
  const [incoming, outgoing] = halvesOf(configuration)
  const isMajority = (half: readonly NodeId[]): boolean => half.filter(has).length * 2 > half.length
  return isMajority(incoming) && (outgoing.length === 0 || isMajority(outgoing))
}

/** Formats the voters, with both halves of a joint configuration: `n1,n2 and n2,n3`. */
export function describe(configuration: Configuration): string {
  return halvesOf(configuration)
    .filter((half) => half.length > 0)
    .map((half) => half.join(','))
    .join(' and ')
}

type Halves = readonly [incoming: readonly NodeId[], outgoing: readonly NodeId[]]

function halvesOf({ members, votersOutgoing }: Configuration): Halves {
  const incoming = members.filter(({ suffrage }) => suffrage === 'voter').map(({ id }) => id)
  return [incoming, votersOutgoing.map(({ id }) => id)]
}

/** Returns the reason why `next` may not follow `previous`, or null if the transition is legal. */
function stepProblem(previous: Configuration, next: Configuration): string | null {
  const before = halvesOf(previous)
  const after = halvesOf(next)
  if (after[0].length === 0) return 'has no voter'
  const ids = next.members.map(({ id }) => id)
  if (new Set(ids).size < ids.length) return `names a member twice: ${ids.join(',')}`
  const step = `goes from ${describe(previous)} to ${describe(next)}`
  if (before[1].length > 0) {
    const isLeft =
      after[1].length === 0 &&
      isSame(
        ids,
        previous.members.map(({ id }) => id),
      ) &&
      isSame(before[0], after[0])
    return isLeft ? null : `${step}, and does not leave the joint one`
  }
  if (after[1].length > 0) {
    return isSame(before[0], after[1]) ? null : `${step}, which does not begin at the voters there are`
  }
  const differing = [
    ...before[0].filter((id) => !after[0].includes(id)),
    ...after[0].filter((id) => !before[0].includes(id)),
  ]
  return differing.length <= 1 ? null : `${step} in one step`
}

function isSame(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id))
}
