// The metrics of all nodes that share a registry. Gauges are read at scrape time. A stopped node has no samples, and
// neither does a peer that is no longer a member.
import { Counter, Gauge } from 'prom-client'
import type { AnyRaftNode } from '../node/raft-node.js'
import type { RaftStatus } from '../node/reporting/status.js'
import { makeBudgetMetrics } from './budget-metrics.js'
import { Growth } from './growth.js'
import type { AnyRegistry, Labels, NodeParts, Shape } from './shape.js'
import { EventMetrics } from './event-metrics.js'
import { LABELLED_READINGS, NODE_READINGS, PEER_READINGS } from './gauges.js'

const ORIGINS = ['local', 'leader'] as const

interface Watched {
  readonly node: AnyRaftNode
  /** Returns the node's status, cached so that all metrics in one scrape share a single call. */
  readonly status: () => RaftStatus
  /** Returns the current counters of the node's transport. */
  readonly transportCounts: () => Readonly<Record<string, number>>
  readonly parts: NodeParts
  readonly labels: Labels
  readonly entries: Growth
  readonly commits: Growth
}

/**
 * The Prometheus metrics of one registry. Other versions of this library in the same process may share the instance
 * through `processWide`, so don't rename its public members.
 */
export class RaftMetrics {
  readonly labelNames: readonly string[]
  /** The metrics that nodes push as events happen. */
  readonly told: EventMetrics
  readonly #registers: AnyRegistry[]
  /** The watched nodes, keyed by their label values. */
  readonly #watched = new Map<string, Watched>()
  readonly #elections: Counter
  readonly #candidacies: Counter
  readonly #leaderChanges: Counter
  readonly #snapshots: Counter
  readonly #grown: readonly Counter[]

  /**
   * Creates the metrics in the registry.
   * @param labelNames - the names of the user's labels.
   * @throws Error when the registry already has other metrics with the same names
   */
  constructor(register: AnyRegistry, labelNames: readonly string[]) {
    this.#registers = [register]
    this.labelNames = labelNames
    this.#makeGauges()
    this.#elections = this.#counter('raft_leader_elections_total', 'Elections that this node won')
    this.#candidacies = this.#counter('raft_candidacies_total', 'Elections in which this node was a candidate')
    this.#leaderChanges = this.#counter('raft_leader_changes_total', 'New leaders that this node has seen')
    this.#snapshots = this.#counter('raft_snapshots_total', 'Snapshots made here, or received from the leader', [
      'origin',
    ])
    this.#grown = [
      this.#growing('raft_log_entries_total', 'Entries by which the log has grown since the start', (watched, status) =>
        watched.entries.advance(status.lastIndex),
      ),
      this.#growing('raft_commits_total', 'Entries committed since the start', (watched, status) =>
        watched.commits.advance(status.commitIndex),
      ),
    ]
    this.#makeRpcErrors()
    makeBudgetMetrics(
      (name, help, own) => this.#shape(name, help, own),
      () => this.#watched.values(),
    )
    this.told = new EventMetrics((name, help, own) => this.#shape(name, help, own))
  }

  /**
   * Starts reporting a node, and returns a function that stops it. A node with the same labels as an earlier one
   * replaces it.
   */
  watch(node: AnyRaftNode, labels: Labels, transportCounts: Watched['transportCounts'], parts: NodeParts): () => void {
    const status = oncePerTurn(() => node.status())
    const entries = new Growth()
    const commits = new Growth()
    const watched: Watched = { node, status, parts, labels, transportCounts, entries, commits }
    const key = JSON.stringify(['node', ...this.labelNames].map((name) => labels[name]))
    this.#watched.set(key, watched)
    // Initialize to zero, because a counter that first appears with an event shows no rate for that event.
    for (const counter of this.#plainCounters()) counter.inc(labels, 0)
    for (const origin of ORIGINS) this.#snapshots.inc({ ...labels, origin }, 0)
    this.told.begin(labels)
    this.#listen(node, key, watched)
    return () => {
      if (this.#watched.get(key) !== watched) return
      this.#watched.delete(key)
      this.told.forget(key, labels)
      for (const counter of this.#plainCounters()) counter.remove(labels)
      for (const origin of ORIGINS) this.#snapshots.remove({ ...labels, origin })
    }
  }

  #listen(node: AnyRaftNode, key: string, { labels, entries, commits }: Watched): void {
    node.on('role', ({ role }) => {
      if (role === 'leader') this.#elections.inc(labels)
      if (role === 'candidate') this.#candidacies.inc(labels)
    })
    node.on('leader', (leader) => {
      if (leader !== null) this.#leaderChanges.inc(labels)
    })
    node.on('snapshot', ({ lastIncludedIndex }, origin) => {
      this.#snapshots.inc({ ...labels, origin })
      if (origin === 'local') return
      entries.skipTo(lastIncludedIndex)
      commits.skipTo(lastIncludedIndex)
    })
    node.on('configuration', ({ members, votersOutgoing }) => {
      const peers = [...members, ...votersOutgoing].flatMap(({ id }) => (id === node.id ? [] : id))
      this.told.setPeers(key, labels, peers)
    })
    node.once('configuration', () => {
      // If the log isn't empty, the first `configuration` event fires at startup, before any leader is known. Don't
      // count the entries that already exist then.
      const { leader, lastIndex } = node.status()
      if (leader !== null) return
      entries.skipTo(lastIndex)
      commits.skipTo(lastIndex)
    })
  }

  #makeRpcErrors(): void {
    const nodes = this.#watched
    new Counter({
      ...this.#shape('raft_rpc_errors_total', 'What the transport has refused, dropped or failed to do', ['reason']),
      collect() {
        this.reset()
        for (const { labels, transportCounts } of nodes.values()) {
          for (const [reason, count] of Object.entries(transportCounts())) this.inc({ ...labels, reason }, count)
        }
      },
    })
  }

  #makeGauges(): void {
    for (const { name, help, read } of NODE_READINGS) {
      this.#gauge({ name, help }, (gauge, { labels, parts }, status) => setKnown(gauge, labels, read(status, parts)))
    }
    for (const { name, help, label: usual, read } of LABELLED_READINGS) {
      // Prefix the label with `raft_` if the application already uses a label of the same name.
      const label = this.labelNames.includes(usual) ? `raft_${usual}` : usual
      this.#gauge({ name, help, own: [label] }, (gauge, { labels }, status) => {
        for (const [which, value] of read(status)) setKnown(gauge, { ...labels, [label]: which }, value)
      })
    }
    for (const { name, help, read } of PEER_READINGS) {
      this.#gauge({ name, help, own: ['peer'] }, (gauge, { labels }, status) => {
        for (const peer of status.peers) setKnown(gauge, { ...labels, peer: peer.id }, read(peer, status))
      })
    }
  }

  #gauge(
    { name, help, own = [] }: { readonly name: string; readonly help: string; readonly own?: readonly string[] },
    fill: (gauge: Gauge, watched: Watched, status: RaftStatus) => void,
  ): void {
    const nodes = this.#watched
    new Gauge({
      ...this.#shape(name, help, own),
      collect() {
        this.reset()
        for (const watched of nodes.values()) fill(this, watched, watched.status())
      },
    })
  }

  #growing(name: string, help: string, grow: (watched: Watched, status: RaftStatus) => number): Counter {
    const nodes = this.#watched
    return new Counter({
      ...this.#shape(name, help),
      collect() {
        for (const watched of nodes.values()) this.inc(watched.labels, grow(watched, watched.status()))
      },
    })
  }

  #counter(name: string, help: string, own: readonly string[] = []): Counter {
    return new Counter(this.#shape(name, help, own))
  }

  #shape(name: string, help: string, own: readonly string[] = []): Shape {
    return { name, help, labelNames: ['node', ...this.labelNames, ...own], registers: this.#registers }
  }

  #plainCounters(): readonly Counter[] {
    return [this.#elections, this.#candidacies, this.#leaderChanges, ...this.#grown]
  }
}

function oncePerTurn<Value>(read: () => Value): () => Value {
  let held: { readonly value: Value } | null = null
  return () => {
    if (held === null) queueMicrotask(() => (held = null))
    held ??= { value: read() }
    return held.value
  }
}

function setKnown(gauge: Gauge, labels: Labels, value: number | null): void {
  if (value !== null) gauge.set(labels, value)
}
