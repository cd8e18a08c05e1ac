// Breadth-first search over cluster states. A state consists of each node's state, the history, and every packet ever
// sent that may still have an effect. Packets remain after delivery, which models loss, duplication and reordering.
// Only a follower's read request is removed on delivery, because its leader would otherwise accumulate copies without
// bound.
import { ClusterChecks } from './cluster-checks.js'
import type { RemovedGuard } from './removed-guards.js'
import { stepsPassed } from './abstract-time.js'
import { localCode, PARAMETERS } from './action.js'
import { Canonical, type Cluster } from './canonical.js'
import { Environment } from './environment.js'
import { NumberList, VisitedSet } from './hash-tables.js'
import type { History } from './history.js'
import { initialCluster } from './initial-cluster.js'
import type { BrokenInvariant, Invariant } from './invariants.js'
import { type Model, nodeCount } from './model.js'
import { type ScriptStep, scriptText } from './script.js'
import { hasRolledBackDisk, type NodeFacts, Tables, type Transition } from './tables.js'

/** The result of `modelCheck`. */
export interface SearchResult {
  /** Number of distinct states visited, up to renaming of nodes. */
  readonly states: number
  /** Number of steps to the most distant state. */
  readonly depth: number
  /** Whether everything within the bounds was visited. */
  readonly complete: boolean
  /** The invariant that can be violated, and a script of the shortest path to the violation; null for none. */
  readonly violation: { readonly invariant: string; readonly script: string } | null
}

export interface SearchOptions {
  readonly guard?: RemovedGuard | null
  /** An additional invariant, checked once in each distinct state. It must not depend on the names of the nodes. */
  readonly checkState?: ((cluster: Cluster, tables: Tables) => BrokenInvariant | null) | undefined
  /** Progress callback, called each time the breadth-first search finishes a depth level. */
  readonly onDepth?: ((depth: number, states: number) => void) | undefined
}

const CRASHES: ReadonlySet<number> = new Set([localCode('crash'), localCode('crashAfterWrite'), localCode('wipe')])
const READ = localCode('read')
const CHANGE = localCode('change')
const HEARTBEAT_DUE = localCode('heartbeatDue')
const PUT_BACK = localCode('putBack')
const TIME_PASSES = localCode('timePasses')
/** Upper bound on node positions, so that a position and an action code can be packed into one number. */
const NODE_SLOTS = 8

/** How the search reached a cluster state. */
interface Reached {
  readonly parent: number
  readonly step: number
  readonly extendsBase: boolean
}

const START: Reached = { parent: -1, step: -1, extendsBase: false }

/** A step and its resulting transition. */
interface Taken {
  readonly node: number
  readonly code: number
  readonly transition: Transition
}

interface PacketsAfter {
  readonly packets: readonly number[]
  /**
   * Whether the step removed no packets from the network, so that `packets` starts with the previous state's packets.
   */
  readonly extendsBase: boolean
}

function isChange(code: number): boolean {
  return code >= CHANGE && code < CHANGE + PARAMETERS
}

function isPutBack(code: number): boolean {
  return code >= PUT_BACK && code < PUT_BACK + PARAMETERS
}

export class Search {
  readonly tables: Tables
  readonly #model: Model
  readonly #checks: ClusterChecks
  readonly #checkState: SearchOptions['checkState']
  readonly #title: string
  readonly #onDepth: ((depth: number, states: number) => void) | undefined
  /** The initial cluster state. */
  readonly #first: Cluster
  readonly #canonical: Canonical
  readonly #visited = new VisitedSet()
  /** The parent state and the step that led from it, indexed by state number. */
  readonly #parents = new NumberList()
  readonly #steps = new NumberList()
  #frontier = new NumberList()
  #nextFrontier = new NumberList()
  /**
   * For each packet id, the value of `#expansion` when the search last expanded a state that had this packet in flight.
   */
  #heldAt = new Uint32Array(1_024)
  #expansion = 0
  #violation: SearchResult['violation'] = null

  constructor(model: Model, { guard = null, checkState, onDepth }: SearchOptions = {}) {
    this.#model = model
    this.#checkState = checkState
    this.#onDepth = onDepth
    this.#title = guard === null ? model.name : `${model.name}, while ${guard.description}`
    const environment = new Environment(model, guard)
    this.tables = new Tables(environment)
    this.#canonical = new Canonical(this.tables)
    this.#checks = new ClusterChecks(this.tables, ignoredBy(model, guard), guard?.admits)
    this.#first = initialCluster(this.tables, environment, this.#checks)
  }

  run(): SearchResult {
    this.#visit(this.#first, START)
    let depth = -1
    while (this.#nextFrontier.length > 0 && this.#violation === null && !this.#isFull) {
      depth += 1
      this.#onDepth?.(depth, this.#visited.size)
      const done = this.#frontier
      this.#frontier = this.#nextFrontier
      done.clear()
      this.#nextFrontier = done
      this.#expandAll()
    }
    const complete = this.#violation === null && !this.#isFull
    return { states: this.#visited.size, depth: Math.max(0, depth), complete, violation: this.#violation }
  }

  get #isFull(): boolean {
    return this.#visited.size >= this.#model.maxStates
  }

  #expandAll(): void {
    const count = nodeCount(this.#model)
    for (let at = 0; at < this.#frontier.length && this.#violation === null && !this.#isFull;) {
      const number = this.#frontier.at(at++)
      const history = this.#frontier.at(at++)
      const nodes: number[] = []
      for (let node = 0; node < count; node++) nodes.push(this.#frontier.at(at++))
      const packets: number[] = []
      for (let count = this.#frontier.at(at++); count > 0; count--) packets.push(this.#frontier.at(at++))
      this.#expand({ nodes, history, packets }, number)
    }
  }

  #expand(cluster: Cluster, number: number): void {
    this.#markHeld(cluster.packets)
    this.#canonical.begin(cluster.packets)
    const sending = this.#model.sendsEagerly ? this.#stepThatOnlySends(cluster) : undefined
    if (sending !== undefined) return this.#follow(cluster, number, sending)
    const { crashes, changes, asked } = this.tables.histories[cluster.history] as History
    cluster.nodes.forEach((state, node) => {
      for (const action of (this.tables.nodes[state] as NodeFacts).actions) {
        if (CRASHES.has(action) && crashes >= this.#model.crashes) continue
        if (action === READ && asked.length >= this.#model.reads) continue
        if (isChange(action) && changes >= this.#model.maxChanges) continue
        if (
          isPutBack(action) &&
          cluster.nodes.some((each) => hasRolledBackDisk(this.tables.nodes[each] as NodeFacts))
        ) {
          continue
        }
        this.#follow(cluster, number, { node, code: action === READ ? READ + asked.length + 1 : action })
      }
    })
    this.#passTime(cluster, number)
    for (const packet of cluster.packets) {
      const node = this.tables.receivers[packet] as number
      this.#follow(cluster, number, { node, code: this.tables.deliveryCode(packet, false) })
      if (this.tables.mayBeLate[packet] === true) {
        this.#follow(cluster, number, { node, code: this.tables.deliveryCode(packet, true) })
      }
    }
  }

  /**
   * Finds a step that sends new packets without changing any node's state. Taking it first is safe, because everything
   * that could happen without that step can still happen after it.
   */
  #stepThatOnlySends({ nodes, packets }: Cluster): Omit<Taken, 'transition'> | undefined {
    const { tables } = this
    const onlySends = (node: number, code: number): boolean => {
      const { to, sent } = tables.transition(nodes[node] as number, code)
      return to === nodes[node] && sent.some((packet) => this.#isNew(packet, nodes))
    }
    for (const [node, state] of nodes.entries()) {
      const isDue = (tables.nodes[state] as NodeFacts).actions.includes(HEARTBEAT_DUE)
      if (isDue && onlySends(node, HEARTBEAT_DUE)) return { node, code: HEARTBEAT_DUE }
    }
    for (const packet of packets) {
      const node = tables.receivers[packet] as number
      const code = tables.deliveryCode(packet, false)
      if (tables.isUnique[packet] !== true && onlySends(node, code)) return { node, code }
    }
    return undefined
  }

  #markHeld(packets: readonly number[]): void {
    this.#expansion += 1
    if (this.#heldAt.length < this.tables.packets.length) {
      const grown = new Uint32Array(this.tables.packets.length * 2)
      grown.set(this.#heldAt)
      this.#heldAt = grown
    }
    for (const packet of packets) this.#heldAt[packet] = this.#expansion
  }

  /** Takes one step, checks the resulting state, and enqueues it if it is new. */
  #follow(cluster: Cluster, number: number, { node, code }: { node: number; code: number }): void {
    if (this.#violation !== null) return
    const from = cluster.nodes[node] as number
    const transition = this.tables.transition(from, code)
    if (transition.isEmpty) return
    const isCrash = CRASHES.has(code)
    const read = code > READ && code < READ + PARAMETERS ? code - READ : 0
    const nodes = cluster.nodes.slice()
    nodes[node] = transition.to
    const done = { node, transition, isCrash, isChange: isChange(code), read }
    const history = this.#checks.after(nodes, cluster.history, done, cluster.packets)
    if (history === null) return
    const step = code * NODE_SLOTS + node
    if (typeof history === 'number') {
      const { packets, extendsBase } = this.#packetsAfter(cluster, nodes, { node, code, transition })
      this.#visit({ nodes, history, packets }, { parent: number, step, extendsBase })
    } else {
      this.#report(history, [...this.#stepsTo(number), { node, code, nodes, sent: transition.sent }])
    }
  }

  #report(broken: BrokenInvariant, steps: readonly ScriptStep[]): void {
    const script = scriptText(this.tables, { title: this.#title, first: this.#first.nodes }, steps, broken)
    this.#violation ??= { invariant: broken.invariant, script }
  }

  /** Advances all clocks together. No role, log or term changes, so no invariant needs checking. */
  #passTime({ nodes, history, packets }: Cluster, number: number): void {
    const [first = 0] = nodes
    if (stepsPassed((this.tables.nodes[first] as NodeFacts).state.core) >= this.#model.leases) return
    const later = nodes.map((node) => this.tables.transition(node, TIME_PASSES).to)
    const reached = { parent: number, step: TIME_PASSES * NODE_SLOTS, extendsBase: true }
    this.#visit({ nodes: later, history, packets }, reached)
  }

  /** Adds the sent packets, and removes those that can no longer affect their receiver. */
  #packetsAfter(cluster: Cluster, nodes: readonly number[], { node, code, transition }: Taken): PacketsAfter {
    const { tables } = this
    const delivered = tables.packetOf(code)
    const termBefore = (tables.nodes[cluster.nodes[node] as number] as NodeFacts).durableTerm
    const durableTerm = (tables.nodes[transition.to] as NodeFacts).durableTerm
    const isAlive = (packet: number): boolean => this.#isAlive(packet, nodes)
    const before = cluster.packets
    const base = tables.isUnique[delivered] === true ? before.filter((packet) => packet !== delivered) : before
    const kept = durableTerm === termBefore || base.every(isAlive) ? base : base.filter(isAlive)
    const added = transition.sent.filter(
      (packet, at) => this.#isNew(packet, nodes) && transition.sent.indexOf(packet) === at,
    )
    return { packets: added.length === 0 ? kept : kept.concat(added), extendsBase: kept === before }
  }

  /** Returns whether sending the packet would add it to the state being expanded. */
  #isNew(packet: number, nodes: readonly number[]): boolean {
    return this.#heldAt[packet] !== this.#expansion && this.#isAlive(packet, nodes)
  }

  #isAlive(packet: number, nodes: readonly number[]): boolean {
    const { tables } = this
    const receiver = tables.nodes[nodes[tables.receivers[packet] as number] as number] as NodeFacts
    return (tables.deadFrom[packet] as number) > receiver.durableTerm
  }

  /** Enqueues the state if it is new, up to renaming of nodes. */
  #visit(cluster: Cluster, { parent, step, extendsBase }: Reached): void {
    const { nodes, history, packets } = cluster
    this.#canonical.hash(cluster, extendsBase)
    const [first = 0, second = 0, third = 0] = this.#canonical.words
    if (!this.#visited.add(first, second, third)) return
    const frontier = this.#nextFrontier
    frontier.push(this.#parents.length)
    frontier.push(history)
    for (const node of nodes) frontier.push(node)
    frontier.push(packets.length)
    for (const packet of packets) frontier.push(packet)
    this.#parents.push(parent)
    this.#steps.push(step)
    const broken = this.#checkState?.(cluster, this.tables)
    if (broken) this.#report(broken, this.#stepsTo(this.#steps.length - 1))
  }

  #stepsTo(number: number): readonly ScriptStep[] {
    const taken: number[] = []
    for (let at = number; this.#parents.at(at) >= 0; at = this.#parents.at(at)) taken.push(this.#steps.at(at))
    let nodes = this.#first.nodes.slice()
    return taken.reverse().map((step) => {
      const node = step % NODE_SLOTS
      const code = (step - node) / NODE_SLOTS
      if (code === TIME_PASSES) {
        nodes = nodes.map((each) => this.tables.transition(each, code).to)
        return { node, code, nodes, sent: [] }
      }
      nodes = nodes.slice()
      const transition = this.tables.transition(nodes[node] as number, code)
      nodes[node] = transition.to
      return { node, code, nodes, sent: transition.sent }
    })
  }
}

/**
 * Returns the invariants that the search must not check: those that the removed safety guard ignores and, if disks can
 * be wiped, that committed entries are durable on a quorum, because a wipe destroys one copy.
 */
function ignoredBy({ wipes }: Model, guard: RemovedGuard | null): readonly Invariant[] {
  return [...(guard?.ignores ?? []), ...(wipes ? (['committed is durable on a quorum'] as const) : [])]
}
