// Checks that a learner becomes a voter only once it has applied the log through the entry that added it, with the
// voters' result. It reads the state machines and the committed log, and never what a leader knows about a member.
// Members are added only while all voters have the acknowledged state, so that is the state to agree with.
import { findMember } from '../../../../dist/core/configuration.js'
import type { CoreView } from '../../../../dist/core/state.js'
import type { Configuration, LogIndex, NodeId } from '../../../../dist/core/types.js'
import type { IndexedConfiguration } from '../../../../dist/testing/checkers/committed-log.js'
import type { RolloutCluster } from './rollout-checker.js'

/** @param onPromoted - called when a leader has rightly appended a configuration that makes a learner a voter */
export function checkPromotions(cluster: RolloutCluster, onPromoted: (id: NodeId) => void): void {
  const checker = new PromotionChecker(cluster, onPromoted)
  cluster.onStep = (id, _, state) => checker.observe(id, state)
  const { configurations } = cluster.invariants
  const appended = configurations.appended.bind(configurations)
  const checked = new Set<string>()
  configurations.appended = (id, held, context) => {
    appended(id, held, context)
    const { before, term } = context
    // The first node to append an entry is the leader that has created it.
    const key = `${term} ${held.index}`
    if (before !== null && !checked.has(key)) checker.checkStep(id, { before, held })
    checked.add(key)
  }
}

class PromotionChecker {
  readonly #cluster: RolloutCluster
  readonly #onPromoted: (id: NodeId) => void
  /** By member and the index of its addition: whether its state after that entry has ever been the acknowledged one. */
  readonly #hasAgreed = new Map<string, boolean>()

  constructor(cluster: RolloutCluster, onPromoted: (id: NodeId) => void) {
    this.#cluster = cluster
    this.#onPromoted = onPromoted
  }

  observe(id: NodeId, { commitIndex }: CoreView): void {
    const { committed } = this.#cluster.invariants
    const state = this.#cluster.process(id)?.current?.stateMachine.state
    if (this.#cluster.isListed(id) || state === undefined) return
    const addedAt = this.#addedAt(id, committed.lastIndex)
    const key = `${id} ${addedAt}`
    if (addedAt === null || commitIndex < addedAt || this.#hasAgreed.get(key) === true) return
    const commands = committed.entries.slice(0, addedAt).filter(({ entry }) => entry.type === 'command')
    if (state.count >= commands.length) this.#hasAgreed.set(key, state.changedAt === 0 || state.changedAt > addedAt)
  }

  checkStep(by: NodeId, { before, held }: Record<'before' | 'held', IndexedConfiguration>): void {
    for (const { id } of held.configuration.members) {
      const isPromoted = isVoterIn(held.configuration, id) && !isVoterIn(before.configuration, id)
      // The change that creates the cluster is exempt.
      if (!isPromoted || this.#cluster.isListed(id)) continue
      const addedAt = this.#addedAt(id, before.index) ?? held.index
      const hasAgreed = this.#hasAgreed.get(`${id} ${addedAt}`)
      if (hasAgreed === true) {
        this.#onPromoted(id)
        continue
      }
      const reason = hasAgreed === undefined ? "it hasn't applied" : 'its state differs after'
      const problem = `${by} makes ${id} a voter at index ${held.index}, although ${reason} entry ${addedAt}`
      this.#cluster.invariants.fail('voter-has-state', `${problem}, which added it`)
    }
  }

  /** Returns the index of the committed entry that added a node; null if it isn't a member at `index`. */
  #addedAt(id: NodeId, index: LogIndex): LogIndex | null {
    const configurations = this.#cluster.invariants.committed.configurations.filter((held) => held.index <= index)
    const absent = configurations.findLastIndex(({ configuration }) => !findMember(configuration, id))
    return configurations[absent + 1]?.index ?? null
  }
}

export function isVoterIn(configuration: Configuration, id: NodeId): boolean {
  return findMember(configuration, id)?.suffrage === 'voter'
}
