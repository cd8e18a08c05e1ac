// The last part of a run of the `rollouts` profile: an operator adds members with any release as voters, under load and
// sometimes among faults. This file checks what the operator sees: the call's outcome, that the old members keep serving,
// and that a correct member gets its vote. `promotion-checker.ts` checks who gets one.
import type { RaftError } from '../../../../dist/base/errors.js'
import { findMember } from '../../../../dist/core/configuration.js'
import type { Configuration, MemberSpec, NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { HEALTHY_LINKS } from '../../../../dist/testing/world/link-faults.js'
import { VirtualNetwork } from '../../../../dist/testing/world/virtual-network.js'
import { isVoterIn } from './promotion-checker.js'
import type { Release } from './releases.js'
import type { Node, Process, RolloutFleet } from './rollout-fleet.js'
import { type AdditionSettings, drawAdditionSettings, UNIT_MS } from './rollout-settings.js'

/** Each addition reuses the ids of the one before, so that what a leader knew about an earlier member must not count. */
const ADDITION_COUNT = 2
/** The time limit of a membership change, in election timeouts. It covers the slowest replay and a leader's patience. */
const CHANGE = 35
const CHANGE_OPTIONS = { timeoutMs: CHANGE * UNIT_MS }

/** @param oldMembers - all members, which are running and have the acknowledged state */
export async function addMembers(
  fleet: RolloutFleet,
  oldMembers: readonly Process[],
  random: SimulationRandom,
): Promise<void> {
  for (let count = 1; count <= ADDITION_COUNT && !fleet.hasEnded; count++) {
    const addition = new Addition(fleet, oldMembers, random.fork(`addition ${count}`))
    await addition.ask()
    await addition.expectVotes()
    await addition.undo()
  }
}

class Addition {
  readonly #fleet: RolloutFleet
  readonly #oldMembers: readonly Process[]
  readonly #random: SimulationRandom
  readonly #settings: AdditionSettings
  readonly #newIds: readonly NodeId[]
  #isAsking = true

  constructor(fleet: RolloutFleet, oldMembers: readonly Process[], random: SimulationRandom) {
    this.#fleet = fleet
    this.#oldMembers = oldMembers
    this.#random = random
    this.#settings = drawAdditionSettings(random.fork('settings'))
    this.#newIds = this.#settings.newMembers.map(({ id }) => id)
  }

  /** Starts the new members, asks once for their votes, and checks the outcome. */
  async ask(): Promise<void> {
    const fleet = this.#fleet
    const { newMembers, call, faults, isSupervised } = this.#settings
    this.#repeat('clients', UNIT_MS / 2, (random) => this.#write(random))
    await fleet.run(2)
    for (const { id, release, replayMs } of newMembers) {
      fleet.replayMs.set(id, replayMs)
      this.#start(id, release)
    }
    if (isSupervised) this.#repeat('supervisor', 2 * UNIT_MS, () => this.#restartFailed())
    if (call === 'promote') {
      const learner = { ...specOf('x1'), suffrage: 'learner' } as const
      await this.#expect("x1 can't be added as a learner", (node) => node.addMember(learner, CHANGE_OPTIONS))
      await fleet.run(this.#random.pick([0, 0, 4]))
    }
    if (faults !== null) this.#beginFaults(faults)
    const abort = new AbortController()
    let error: RaftError | undefined
    const asked = fleet.call(
      this.#random.pick(this.#oldMembers),
      (node) => this.#request(node, abort.signal),
      (rejection) => (error = rejection),
    )
    let isResolved = false
    void asked.then((hasSucceeded) => (isResolved = hasSucceeded))
    await fleet.run(CHANGE, () => isResolved || error !== undefined)
    this.#endFaults()
    abort.abort()
    if (fleet.hasEnded) return
    if (isResolved) this.#checkSuccess()
    else if (faults === null) this.#checkRefusal(error)
    else if (error?.code === 'RAFT_DIVERGED' || error?.code === 'RAFT_STATE_MACHINE') this.#checkRefusal(error)
  }

  /** The old members must serve beside the refused ones, and each new member must get its vote with the right release. */
  async expectVotes(): Promise<void> {
    const fleet = this.#fleet
    for (const process of this.#oldMembers) {
      await this.#expectOf(process, 'takes no write', () => fleet.use(process, { cents: 1, isAffected: true }))
      await this.#expectOf(process, 'serves no read', () => fleet.use(process, 'linearizable'))
    }
    for (const { id, release } of this.#settings.newMembers) {
      const process = fleet.cluster.process(id)
      // No release repairs a snapshot of a changed state.
      if (fleet.hasEnded || process === null || !fleet.checker.holders.includes(id)) continue
      if (release !== 'original') this.#start(id, 'original')
      await this.#expect(`${id} gets no vote`, (node) => node.addMember(specOf(id), CHANGE_OPTIONS))
      await this.#expectOf(process, 'takes no write', () => fleet.use(process, { cents: 1, isAffected: true }))
      if (release !== 'original' && !fleet.hasEnded) fleet.checker.countOnce('repairedPromoted')
    }
  }

  /** Removes the new members, and erases their disks. */
  async undo(): Promise<void> {
    for (const id of this.#newIds) {
      await this.#expect(`${id} can't be removed`, (node) => node.removeMember(id, CHANGE_OPTIONS))
      if (!this.#fleet.hasEnded) this.#fleet.cluster.process(id)?.wipe()
    }
    await this.#fleet.run(5)
  }

  get #configuration(): Configuration {
    return this.#fleet.cluster.invariants.configurations.newest?.configuration ?? { members: [], votersOutgoing: [] }
  }

  /** The call has no deadline, as by default, because that would hide a leader that never gives up. */
  #request(node: Node, signal: AbortSignal): Promise<unknown> {
    const { call } = this.#settings
    if (call === 'addMember') return node.addMember(specOf('x1'), { signal })
    if (call === 'promote') return node.promote('x1', { signal })
    const oldMembers = this.#configuration.members.map(({ id, address, suffrage }) => ({ id, address, suffrage }))
    return node.changeMembership([...oldMembers, ...this.#newIds.map(specOf)], { signal })
  }

  #checkSuccess(): void {
    const { checker } = this.#fleet
    for (const { id, replayMs } of this.#settings.newMembers) {
      if (!isVoterIn(this.#configuration, id)) this.#fail(`resolves, but ${id} is no voter`)
      checker.countOnce('promoted')
      if (replayMs > 0) checker.countOnce('slowPromoted')
    }
  }

  /** @param error - undefined if the call hasn't settled */
  #checkRefusal(error: RaftError | undefined): void {
    const { checker } = this.#fleet
    const { newMembers, call, faults } = this.#settings
    const has = (release: Release): boolean => newMembers.some((member) => member.release === release)
    const causes: Readonly<Record<string, boolean>> = {
      RAFT_DIVERGED: has('changed'),
      RAFT_STATE_MACHINE: has('broken'),
      // The future voters have no majority without a learner that has stopped. The error must name it.
      RAFT_INVALID_CONFIGURATION: newMembers.some(
        ({ id, release }) => release === 'broken' && error?.message.startsWith(`'${id}' stays a learner`),
      ),
      // A learner that was outvoted before the call has stopped.
      RAFT_TIMEOUT: has('broken') || (has('changed') && call === 'promote'),
    }
    if (error === undefined) return this.#fail(`hasn't settled within ${CHANGE} election timeouts`)
    if (causes[error.code] !== true) return this.#fail(`rejects with ${error.code}: ${error.message}`)
    // With faults, the call may have been refused by a leader that has been replaced.
    if (faults !== null) return
    for (const id of this.#newIds) {
      if (findMember(this.#configuration, id)?.suffrage !== 'learner') this.#fail(`is refused, but ${id} is no learner`)
    }
    if (error.code === 'RAFT_DIVERGED') checker.countOnce('changedRefused')
    else if (!has('changed')) checker.countOnce('brokenRefused')
  }

  #fail(problem: string): void {
    const { newMembers, call } = this.#settings
    const members = newMembers.map(({ id, release }) => `${id} on the ${release} release`).join(' and ')
    this.#fleet.cluster.invariants.fail('change-result', `${call} with ${members} ${problem}`)
  }

  #expect(problem: string, call: (node: Node) => Promise<unknown>): Promise<void> {
    const fleet = this.#fleet
    return fleet.expect('liveness', problem, () => fleet.call(this.#random.pick(this.#oldMembers), call))
  }

  #expectOf({ id }: Process, problem: string, call: () => Promise<boolean>): Promise<void> {
    return this.#fleet.expect('liveness', `after an addition, ${id} ${problem}`, call)
  }

  #start(id: NodeId, release: Release): void {
    const { cluster, releases } = this.#fleet
    releases.set(id, release)
    const process = cluster.process(id)
    if (process === null) return cluster.join(id)
    process.crash()
    process.start()
  }

  #write(random: SimulationRandom): void {
    const deposit = { cents: random.integer(1, 1_000), isAffected: random.chance(this.#settings.affectedRatio) }
    void this.#fleet.use(random.pick(this.#oldMembers), deposit)
  }

  #restartFailed(): void {
    const { cluster } = this.#fleet
    for (const node of this.#newIds) {
      if (cluster.process(node)?.state === 'failed') cluster.inject({ type: 'restart', node })
    }
  }

  get #allIds(): readonly NodeId[] {
    return [...this.#oldMembers.map(({ id }) => id), ...this.#newIds]
  }

  #beginFaults({ links, intervalMs }: NonNullable<AdditionSettings['faults']>): void {
    const fleet = this.#fleet
    fleet.cluster.setLinks(links)
    this.#repeat('faults', intervalMs, (random) => fleet.injectFault(random, this.#allIds, () => this.#isAsking))
  }

  /** Also ends the load. */
  #endFaults(): void {
    const { cluster } = this.#fleet
    this.#isAsking = false
    cluster.inject({ type: 'heal' })
    cluster.setLinks(HEALTHY_LINKS)
    for (const id of this.#allIds) cluster.process(id)?.start()
  }

  #repeat(name: string, intervalMs: number, act: (random: SimulationRandom) => void): void {
    this.#fleet.repeat({ random: this.#random.fork(name), intervalMs, isOver: () => !this.#isAsking }, act)
  }
}

function specOf(id: NodeId): MemberSpec {
  return { id, address: VirtualNetwork.addressOf(id) }
}
