// Checks the invariants on the set of voters at all times, against the processes' true state. It computes quorums
// independently.
import type { Configuration, NodeId } from '../../../../dist/core/types.js'
import type { IndexedConfiguration } from '../../../../dist/testing/checkers/committed-log.js'
import { describe, isQuorumOf } from '../../../../dist/testing/checkers/configuration-checker.js'
import type { Fleet } from './fleet.js'
import { hasResigned, isHung, mayVote, type Pod } from './pod.js'
import { survivesZone, zonesOf } from './zones.js'

/** How long the leader may consider a failed process alive, or a recovered one missing, as a multiple of `aliveMs`. */
const UNNOTICED = 1

export class VotesChecker {
  /** Set while more processes are down than the cluster tolerates, which suspends the quorum check. */
  isExcused = false
  /** Set while no faults occur, so no running process may gain or lose its vote or its membership. */
  isQuiet = false
  readonly #fleet: Fleet
  #checkedCount: number
  #changes = 0
  /** Describes the first time that the cluster went below three voters without being asked; null if it never did. */
  #unaskedShrink: string | null = null

  /** Create the checker once the cluster is bootstrapped. */
  constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#checkedCount = fleet.cluster.invariants.committed.configurations.length
  }

  /** Runs the checks. Call it after each event. */
  look(): void {
    const { cluster, changes } = this.#fleet
    const { configurations } = cluster.invariants.committed
    if (this.#checkedCount === configurations.length && this.#changes === changes) return
    this.#changes = changes
    for (; this.#checkedCount < configurations.length; this.#checkedCount++) {
      const [before, after] = configurations.slice(this.#checkedCount - 1)
      if (before !== undefined && after !== undefined) this.#checkConfiguration(before.configuration, after)
    }
    this.#checkMajority()
  }

  /**
   * Reports a shrink that the operator didn't request. Called only at the end of the run, so that the durability check
   * (`copies-as-asked`) can fail first and show the harm that the shrink causes.
   */
  finish(): void {
    if (this.#unaskedShrink !== null) this.#fleet.cluster.invariants.fail('shrink-is-due', this.#unaskedShrink)
  }

  #checkMajority(): void {
    const fleet = this.#fleet
    const sound = [...fleet.pods.values()].filter((pod) => fleet.isSound(pod)).map(({ id }) => id)
    if (this.isExcused || isQuorumOf(fleet.configuration, (id) => sound.includes(id))) return
    const problem = `the voters are ${describe(fleet.configuration)}, and only ${sound.join(',')} are there`
    fleet.cluster.invariants.fail('majority-alive', problem)
  }

  #checkConfiguration(before: Configuration, held: IndexedConfiguration): void {
    const { coverage, invariants } = this.#fleet.cluster
    const { index, configuration: after } = held
    const old = this.#votersOf(before)
    const next = this.#votersOf(after)
    const moved = [...old, ...next].filter((pod) => old.includes(pod) !== next.includes(pod))
    const removed = this.#podsOf(before.members.filter(({ id }) => !after.members.some((member) => member.id === id)))
    this.#fleet.recordEvent(
      'world',
      `members at ${index}: ${after.members.map(({ id }) => id).join()}; voters: ${describe(after)}`,
    )
    for (const pod of removed) if (pod.state !== 'closing') coverage.count('deployments.forgotten')
    for (const { id } of after.members) {
      if (before.members.some((member) => member.id === id)) continue
      const wasWiped = this.#fleet.cluster.process(id)?.disk.wasWiped === true
      coverage.count(wasWiped ? 'deployments.joinedAfterWipe' : 'deployments.joined')
    }
    const unfit = next.find((pod) => !mayVote(pod))
    if (unfit !== undefined) {
      invariants.fail('voter-may-vote', `${unfit.id} has a vote at ${index}, and is ${unfit.tags.votes}`)
    }
    const disturbed = this.isQuiet ? [...moved, ...removed].find(({ state }) => state === 'running') : undefined
    if (disturbed !== undefined) {
      invariants.fail(
        'votes-at-rest',
        `nothing happened, and the configuration at ${index} changes the part of ${disturbed.id}`,
      )
    }
    if (moved.length === 0) return
    coverage.count('deployments.votersChanged')
    if (moved.some(({ leaves }) => leaves)) return
    this.#checkChange({ old, next, index }, before)
    // A drop to two voters is allowed during a repair: a member that lost its disk is removed, and then added again.
    const isRepair = removed.length > 0 && next.length === 2
    if (next.length < Math.min(old.length, 3) && !isRepair) this.#checkShrink(old, next)
  }

  /** Checks that a cluster goes below three voters only if `voters` or `shrinkOnClose` allows that. */
  #checkShrink(old: readonly Pod[], next: readonly Pod[]): void {
    const { settings } = this.#fleet
    if (settings.voters === 1 || old.every((pod) => next.includes(pod) || hasResigned(pod, settings))) return
    const ids = (pods: readonly Pod[]): string => pods.map(({ id }) => id).join()
    this.#unaskedShrink ??= `the voters went from ${ids(old)} to ${ids(next)}`
  }

  /**
   * Checks that a change doesn't reduce fault tolerance. The leader gets the benefit of the doubt for failures that it
   * can't know about yet.
   */
  #checkChange(
    { old, next, index }: { old: readonly Pod[]; next: readonly Pod[]; index: number },
    before: Configuration,
  ): void {
    const { cluster, settings } = this.#fleet
    const counts = (pod: Pod): boolean =>
      next.includes(pod) ? this.#maySeemAlive(pod, index) : this.#isSurelyAlive(pod, before)
    const toleranceOf = (voters: readonly Pod[]): number =>
      voters.filter(counts).length - Math.floor(voters.length / 2) - 1
    const asked = ((settings.voters ?? Number.POSITIVE_INFINITY) - 1) / 2
    const isLost = (zone: string): boolean => survivesZone(old, zone, counts) && !survivesZone(next, zone, counts)
    const lostZone = old.length >= 3 && asked >= 1 ? zonesOf(next).find(isLost) : undefined
    if (lostZone !== undefined) {
      cluster.invariants.fail('change-keeps-zones', `the voters at ${index} no longer survive the zone ${lostZone}`)
    }
    if (toleranceOf(next) >= Math.min(toleranceOf(old), asked)) return
    const describeVoters = (voters: readonly Pod[]): string =>
      `${voters.map(({ id }) => id).join()} bear ${toleranceOf(voters)}`
    cluster.invariants.fail(
      'change-bears-more',
      `the voters ${describeVoters(old)}, and those at ${index}, ${describeVoters(next)}`,
    )
  }

  #maySeemAlive(pod: Pod, index: number): boolean {
    const { cluster, settings } = this.#fleet
    // The `stalled-is-replaced` check bounds how long a stalled process stays registered.
    if (isHung(pod) && this.#fleet.isRegistered(pod)) return true
    const hasReported = pod.byeIndex !== null && pod.byeIndex < index
    return this.#fleet.isSound(pod) || (!hasReported && cluster.nowMs - pod.changedAtMs < UNNOTICED * settings.aliveMs)
  }

  /** @param before - the previous configuration. If the change removed the pod, only this records which store it had */
  #isSurelyAlive(pod: Pod, before: Configuration): boolean {
    const { cluster, settings } = this.#fleet
    const heardMs = cluster.nowMs - (pod.heardAtMs ?? cluster.nowMs)
    return pod.state === 'running' && this.#fleet.isSound(pod, before) && heardMs > (UNNOTICED * settings.aliveMs) / 4
  }

  #votersOf({ members }: Configuration): readonly Pod[] {
    return this.#podsOf(members.filter(({ suffrage }) => suffrage === 'voter'))
  }

  #podsOf(members: readonly { readonly id: NodeId }[]): readonly Pod[] {
    return members.flatMap(({ id }) => this.#fleet.pods.get(id) ?? [])
  }
}
