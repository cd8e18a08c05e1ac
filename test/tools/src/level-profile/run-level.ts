// One run of the `level` profile: clients and change feeds of ReplicatedLevel on every node, a fault phase with power
// cuts around the writes to LevelDB, and then a recovery check.
import { LEVEL_LIMITS } from '../../../../dist/abstract-level/limits.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { DISK_RULES, type DiskRules } from '../../../../dist/node/rules/disk-rules.js'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { MachineProcess } from '../../../../dist/testing/cluster/process-options.js'
import { canMakeProgress, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import type { WriteKind } from '../../../../dist/testing/disk/virtual-databases.js'
import { expectAgreement, stopAll } from '../../../../dist/testing/liveness/final-checks.js'
import { expectSettledMembership, healAll } from '../../../../dist/testing/liveness/liveness.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { ChangeExcuses } from '../scenarios/change-excuses.js'
import { replaceWiped } from '../scenarios/replace-wiped.js'
import { Nemesis } from '../swarm/nemesis.js'
import { RollbackFaults } from '../swarm/rollback-faults.js'
import { FeedReader } from './feed-reader.js'
import { LevelClient } from './level-client.js'
import { LevelLedger } from './level-ledger.js'
import { type LevelContext, LevelMachine } from './level-machine.js'
import { type LevelIncarnation, LevelProcess } from './level-process.js'
import { drawLevel, type LevelSettings, LONG_TTL_MS } from './level-settings.js'
import type { LevelCommand } from './log-replay.js'
import { problemOf, readRecords } from './stored-records.js'
import { VirtualLevels } from './virtual-levels.js'

export type LevelCluster = Cluster<LevelCommand, unknown, LevelMachine>

/** The deadline of each step of the recovery, in election timeouts. */
const RECOVERY_TIMEOUTS = 60

/** How often a waiting feed checks that its process can reach a majority. */
const FEED_PROBE_MS = 1_000

interface Member {
  readonly process: LevelProcess
  readonly clients: readonly LevelClient[]
  readonly feeds: readonly FeedReader[]
}

/** Runs one seed, and returns the cluster with the checkers' findings. Runs must not overlap, because each changes `LEVEL_LIMITS`. */
export async function runLevel(seed: bigint, options: LayerRunOptions): Promise<LevelCluster> {
  const random = new SimulationRandom(seed)
  const settings = drawLevel(random.fork('level'))
  const defaults = { ...LEVEL_LIMITS }
  Object.assign(LEVEL_LIMITS, settings.limits)
  try {
    const run = new LevelRun(settings, random, options)
    await run.injectFaults()
    await run.recover()
    return run.cluster
  } finally {
    Object.assign(LEVEL_LIMITS, defaults)
  }
}

class LevelRun {
  readonly cluster: LevelCluster
  readonly #context: LevelContext
  readonly #excuses: ChangeExcuses<LevelCommand, unknown, LevelMachine>
  readonly #random: SimulationRandom
  readonly #cuts: SimulationRandom
  readonly #levels = new Map<NodeId, VirtualLevels>()
  /** The latest incarnation of each node that has started. */
  readonly #members = new Map<NodeId, Member>()
  /** By database: the cursors that feed readers have stored. */
  readonly #cursors = new Map<string, string[]>()
  readonly #feedsEnd = new AbortController()
  #phase: 'bootstrap' | 'faults' | 'recovery' = 'bootstrap'
  #clientCount = 0

  constructor(settings: LevelSettings, random: SimulationRandom, { internals, ...options }: LayerRunOptions) {
    const { shape, commitIntervalMs, commitBytes } = settings
    const rules: Partial<DiskRules> = {
      isCommitDue: ({ ms, bytes }) => ms >= commitIntervalMs || bytes >= commitBytes,
      awaitsCommit: ({ bytes }) => bytes >= commitBytes,
      // Keep no log entries for lagging peers during the faults. Otherwise those peers would rarely need a snapshot.
      bytesKeptForPeers: (bytes) => (this.#phase === 'faults' ? 2 * bytes : DISK_RULES.bytesKeptForPeers(bytes)),
      snapshotBytesForPeers: (sizes) => (this.#phase === 'faults' ? 0 : DISK_RULES.snapshotBytesForPeers(sizes)),
    }
    this.#random = random
    this.#cuts = random.fork('power cuts')
    this.cluster = new Cluster({
      shape,
      random,
      wrappers: options.wrappers,
      internals: { ...internals, nodeRules: { ...rules, ...internals?.nodeRules } },
      stateMachine: (_host, process) => new LevelMachine(process, this.#levelsOf(process), this.#context),
      onIncarnation: (incarnation) => () => this.#onStarted(incarnation),
      traceWriter: options.writerOf(shape),
    })
    this.#excuses = new ChangeExcuses(this.cluster)
    this.cluster.invariants.limitsLogForPeers = true
    this.cluster.setLinks(settings.links)
    this.cluster.setDisks(settings.disk)
    const ledger = new LevelLedger(this.cluster, settings.limits.uploadIdleMs)
    this.#context = { world: this.cluster, settings, ledger, bug: options.level }
  }

  async injectFaults(): Promise<void> {
    const { cluster } = this
    const { nemesis, unitMs, durationMs, maxEvents, hasLaggards } = this.#context.settings
    cluster.startAll()
    await cluster.untilBootstrapped()
    const injectors = [
      new Nemesis(cluster, nemesis, this.#random.fork('nemesis')),
      new RollbackFaults(cluster, unitMs, this.#random.fork('old disks')),
    ]
    this.#phase = 'faults'
    for (const injector of injectors) injector.begin()
    if (hasLaggards && cluster.ids.length > 2) this.#isolateInTurn(this.#random.fork('laggards'))
    const lastEvent = cluster.eventCount + maxEvents
    await cluster.run(cluster.nowMs + durationMs, () => cluster.eventCount >= lastEvent)
    for (const injector of injectors) injector.end()
    cluster.changes.end()
    this.#phase = 'recovery'
  }

  async recover(): Promise<void> {
    const { cluster } = this
    const { unitMs } = this.#context.settings
    healAll(cluster)
    await expectSettledMembership(cluster, unitMs)
    await replaceWiped(cluster, unitMs)
    const mustServe = canMakeProgress(cluster, cluster.soundIds) || !this.#excuses.mayLackQuorum(cluster.soundIds)
    if (mustServe) await this.#expectService()
    await expectAgreement(cluster, { withinMs: 10 * unitMs, query: (machine) => machine.digest() })
    if (mustServe) await this.#expectCleanStates()
    await stopAll(cluster)
    if (cluster.invariants.violation === null) this.#context.ledger.check()
  }

  async #expectService(): Promise<void> {
    const hasOnlyFeeds = ({ process, feeds }: Member): boolean => process.taskCount === feeds.length
    await this.#expectOfAll('liveness', 'its clients could not write and read', hasOnlyFeeds)
    await this.#expectNoWork()
    if (this.#context.settings.cutsOffFeeds) await this.#expectFeedsToFail()
    await this.#expectOfAll('watch-complete', 'a feed lacks changes', ({ feeds }) =>
      feeds.every(({ isUpToDate }) => isUpToDate),
    )
    this.#feedsEnd.abort()
    for (const { process, feeds } of this.#members.values()) {
      if (isMember(this.cluster, process.incarnation.node.id)) {
        for (const feed of feeds) process.spawn(() => feed.checkContents())
      }
    }
    await this.#expectOfAll('liveness', 'it could not read its contents', ({ process }) => process.taskCount === 0)
    // A process may have extended a history in the meantime.
    await this.#expectNoWork()
  }

  /** Waits until the keys with a short life are deleted, and every upload is merged or deleted. */
  async #expectNoWork(): Promise<void> {
    const { log } = this.#context.ledger
    const hasNoneToExpire = (): boolean =>
      [...log.databases.values()].every(
        ({ contents, expired }) =>
          expired.size === 0 && [...contents.values()].every(({ expiresAt }) => expiresAt > log.now + LONG_TTL_MS / 2),
      )
    await this.#expectOfAll('expires-on-time', 'an expired key is not deleted', hasNoneToExpire)
    await this.#expectOfAll(
      'nothing-left',
      'an upload is left, or a history is too long',
      ({ process }) => log.uploads.size === 0 && !process.incarnation.stateMachine.isBusy,
    )
  }

  async #expectFeedsToFail(): Promise<void> {
    const { cluster } = this
    const { timeoutMs, unitMs } = this.#context.settings
    const members = cluster.ids.filter((id) => isMember(cluster, id))
    if (members.length < 3) return
    const node = this.#random.fork('cut off').pick(members)
    const feeds = this.#members.get(node)?.feeds ?? []
    for (const feed of feeds) feed.cutOffCount = 0
    const haveFailed = (): boolean => feeds.every(({ cutOffCount }) => cutOffCount > 0)
    cluster.inject({ type: 'partition', groups: [[node], cluster.ids.filter((id) => id !== node)] })
    // The first probe may overlap the last change.
    await cluster.run(cluster.nowMs + 2 * (FEED_PROBE_MS + timeoutMs + 2 * unitMs), haveFailed)
    if (!haveFailed()) cluster.invariants.fail('watch-complete', `${node}: a feed keeps waiting on a cut-off process`)
    cluster.coverage.count('level.feed.cutOff')
    cluster.inject({ type: 'heal' })
  }

  /** Compares the snapshots of the members, which have applied the same entries, with the model and with each other. */
  async #expectCleanStates(): Promise<void> {
    const hashes = new Set<string>()
    for (const { process } of this.#members.values()) {
      const { node, stateMachine } = process.incarnation
      if (!isMember(this.cluster, node.id) || this.cluster.invariants.violation !== null) continue
      process.spawn(async () => {
        const records = await readRecords(stateMachine.state.snapshot())
        const problem = problemOf(records, this.#context.ledger.log)
        if (problem !== null) process.fail('nothing-left', problem)
        if (hashes.add(records.hash).size > 1) process.fail('same-states', "its snapshot differs from another member's")
      })
    }
    await this.#expectOfAll('liveness', 'it could not take a snapshot', ({ process }) => process.taskCount === 0)
    await this.#expectOfAll('views-closed', 'a view or a replaced database is still open', ({ process }) => {
      const { state, levels } = process.incarnation.stateMachine
      return state.stats().openViews === 0 && levels.open.size === 1
    })
  }

  /** Runs until every member of the cluster is up and satisfies `holds`. */
  async #expectOfAll(check: Check, problem: string, holds: (member: Member) => boolean): Promise<void> {
    const { cluster } = this
    const failing = (): NodeId | undefined =>
      cluster.processes.find(({ id, current }) => {
        const member = this.#members.get(id)
        return isMember(cluster, id) && !(member?.process.incarnation === current && holds(member))
      })?.id
    const withinMs = RECOVERY_TIMEOUTS * this.#context.settings.unitMs
    await cluster.run(cluster.nowMs + withinMs, () => failing() === undefined)
    const id = failing()
    if (id !== undefined) cluster.invariants.fail(check, `${id}: ${problem}, ${withinMs} ms after it was due`)
  }

  #levelsOf(process: MachineProcess): VirtualLevels {
    const { id, disk } = process
    const onWrite = (kind: WriteKind, durationMs: number): void => this.#maybeCutPower(id, kind, durationMs)
    const levels = this.#levels.get(id) ?? new VirtualLevels(process, { ...this.#context, onWrite })
    this.#levels.set(id, levels)
    disk.states = levels
    return levels
  }

  /** Sometimes crashes a node during a write or soon after it, and restarts it. */
  #maybeCutPower(node: NodeId, kind: WriteKind, durationMs: number): void {
    const { cutRatios, unitMs } = this.#context.settings
    if (this.#phase !== 'faults' || !this.#cuts.chance(cutRatios[kind])) return
    const crashMs = this.#cuts.between(0, 1.5 * durationMs)
    const restartMs = crashMs + this.#cuts.between(0, unitMs * this.#cuts.pick([0.5, 3]))
    this.#later(crashMs, () => this.cluster.inject({ type: 'crash', node }))
    this.#later(restartMs, () => this.cluster.inject({ type: 'restart', node }))
  }

  /**
   * Isolates one node after another. Unlike a crash, isolation leaves a node's iterators and feeds open while it
   * restores a snapshot.
   */
  #isolateInTurn(random: SimulationRandom): void {
    const { cluster } = this
    const { unitMs } = this.#context.settings
    const node = random.pick(cluster.ids)
    const member = this.#members.get(node)
    // Open an iterator that is slow enough to outlast the isolation and the restore.
    const iterate = (): void => void member?.clients[0]?.iterate({ reverse: random.chance(0.5) }, 10)
    if (cluster.process(node)?.isUp === true) member?.process.incarnation.gate.enter('call', iterate)
    this.#later(unitMs * random.between(0.2, 1.5), () => {
      cluster.inject({ type: 'partition', groups: [[node], cluster.ids.filter((id) => id !== node)] })
      this.#later(unitMs * random.between(1.2, 3), () => {
        cluster.inject({ type: 'heal' })
        this.#isolateInTurn(random)
      })
    })
  }

  /** Calls `act` after a delay, unless the fault phase has ended by then. */
  #later(delayMs: number, act: () => void): void {
    this.cluster.timeline.after(delayMs, () => {
      if (this.#phase === 'faults') act()
    })
  }

  #onStarted(incarnation: LevelIncarnation): void {
    const { databases, clientsPerNode } = this.#context.settings
    const random = this.#random.fork(`member ${incarnation.node.id} ${incarnation.number}`)
    const process = new LevelProcess(incarnation, this.#context, {
      random: random.fork('options'),
      hasFaults: () => this.#phase === 'faults',
    })
    const clients = Array.from({ length: clientsPerNode }, () => {
      const number = this.#clientCount++
      const client = new LevelClient(process, {
        number,
        space: random.pick(process.keyspacesOf(random.pick(databases))),
        random: random.fork(`${number}`),
      })
      process.spawn(() => client.run(() => this.#phase === 'recovery'))
      return client
    })
    const feeds = [...databases, random.pick(databases)].map((database, at) => {
      const cursors = this.#cursors.get(database) ?? ['0-0']
      this.#cursors.set(database, cursors)
      return new FeedReader(process, { database, cursors, random: random.fork(`feed ${at}`) })
    })
    for (const feed of feeds) process.spawn(() => feed.run(this.#feedsEnd.signal))
    this.#members.set(incarnation.node.id, { process, clients, feeds })
  }
}
