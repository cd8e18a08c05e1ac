// Builds the initial cluster of a model: the given disks, or a leader that all nodes follow. The real cores take the
// steps to that state, as in any other run.
import { assert } from '../../core/assert.js'
import { type LocalAction, localCode } from './action.js'
import type { Cluster } from './canonical.js'
import type { ClusterChecks } from './cluster-checks.js'
import type { Environment } from './environment.js'
import { NO_HISTORY } from './history.js'
import { nodeCount } from './model.js'
import type { NodeFacts, Tables } from './tables.js'

/** @throws Error if no leader is elected, or if an invariant is violated along the way */
export function initialCluster(tables: Tables, environment: Environment, checks: ClusterChecks): Cluster {
  const { start } = environment.model
  const nodes = Array.from({ length: nodeCount(environment.model) }, (_, node) =>
    tables.node(environment.initial(node)),
  )
  const walk = new Walk(tables, checks, { nodes, history: tables.history(NO_HISTORY), packets: [] })
  if (start.type === 'led') {
    walk.act(0, 'electionTimeout')
    walk.act(0, 'heartbeatDue')
    walk.loseAll()
    walk.step(0, localCode('heartbeatDue'))
  }
  if (start.type === 'elected') walk.elect(start.leader, start.voters)
  return walk.cluster
}

/** A lossless run: each packet is delivered once and in order, and each write completes immediately. */
class Walk {
  cluster: Cluster
  readonly #tables: Tables
  readonly #checks: ClusterChecks

  constructor(tables: Tables, checks: ClusterChecks, cluster: Cluster) {
    this.#tables = tables
    this.#checks = checks
    this.cluster = cluster
  }

  /** Takes a single step without delivering its messages, and returns those messages. */
  step(node: number, code: number): number[] {
    const transition = this.#tables.transition(this.cluster.nodes[node] as number, code)
    const nodes = this.cluster.nodes.slice()
    nodes[node] = transition.to
    const held = this.cluster.packets
    const packets = [...held, ...transition.sent.filter((packet) => !held.includes(packet))]
    const history = this.#checks.after(
      nodes,
      this.cluster.history,
      { node, transition, isCrash: false, isChange: false, read: 0 },
      packets,
    )
    assert(history !== null, 'a disk was rolled back while the initial state was built')
    if (typeof history !== 'number') {
      throw new Error(`the start of the model breaks ${history.invariant}: ${history.detail}`)
    }
    this.cluster = { nodes, history, packets }
    return [...transition.sent]
  }

  /** Takes an action, then runs until the cluster is quiescent. */
  act(node: number, action: LocalAction): void {
    let waiting = this.step(node, localCode(action))
    this.#persistAll(waiting)
    for (let packet = waiting.shift(); packet !== undefined; packet = waiting.shift()) {
      waiting = [...waiting, ...this.#deliver(packet)]
      this.#persistAll(waiting)
    }
  }

  /**
   * Elects `leader` by delivering only the vote messages between it and `voters`. Its later messages stay in flight.
   */
  elect(leader: number, voters: readonly number[]): void {
    const hasSay = (packet: number): boolean => voters.includes(this.#tables.receivers[packet] as number)
    const asked = this.step(leader, localCode('electionTimeout')).filter(hasSay)
    const granted = asked.flatMap((packet) => this.#deliver(packet))
    this.loseAll()
    for (const packet of granted) this.#deliver(packet)
  }

  #deliver(packet: number): number[] {
    return this.step(this.#tables.receivers[packet] as number, this.#tables.deliveryCode(packet, false))
  }

  /** Drops all packets in flight. */
  loseAll(): void {
    this.cluster = { ...this.cluster, packets: [] }
  }

  #persistAll(waiting: number[]): void {
    const persist = localCode('persist')
    this.cluster.nodes.forEach((_, node) => {
      while (this.#factsOf(node).actions.includes(persist)) waiting.push(...this.step(node, persist))
    })
  }

  #factsOf(node: number): NodeFacts {
    return this.#tables.nodes[this.cluster.nodes[node] as number] as NodeFacts
  }
}
