// The state to which a cluster must converge on its own once the faults stop. It is derived from the documentation, not
// from the leader's own rule.
import { tagsOf } from '../../../../dist/node/options/member-tags.js'
import type { Fleet } from './fleet.js'
import { mayVote, type Pod } from './pod.js'
import { GONE, LONG_GONE } from './settings.js'
import { majorityZoneOf, survivesZone, zonesOf } from './zones.js'

const DEFAULT_VOTERS = 5

/** Returns what is still wrong, or null if the cluster has converged. */
export function unsettled(fleet: Fleet): string | null {
  const { configuration, running, cluster } = fleet
  const members = configuration.members.flatMap(({ id }) => fleet.pods.get(id) ?? [])
  const outside = running.find((pod) => !members.includes(pod) || !fleet.isSound(pod) || pod.heardAtMs === null)
  if (outside !== undefined) return `${outside.id} runs, and is no member that is heard`
  if (cluster.leader?.current?.observer.isChanging !== false) return 'nobody leads, or a change is under way'
  const stale = members.find((pod) => pod.state === 'down' && !fleet.votes(pod) && isGivenUp(fleet, pod))
  if (stale !== undefined) return `${stale.id} is gone, and still listed`
  const voters = members.filter((pod) => fleet.votes(pod))
  const problem = problemOf(fleet, voters) ?? zoneProblemOf(fleet, voters)
  const ids = (pods: readonly Pod[]): string => pods.map(({ id }) => id).join()
  return problem === null ? null : `${ids(voters)} vote and ${ids(running.filter(mayVote))} could: ${problem}`
}

function problemOf(fleet: Fleet, voters: readonly Pod[]): string | null {
  const able = fleet.running.filter(mayVote)
  const gone = voters.filter(({ state }) => state === 'down')
  const alive = voters.length - gone.length
  const wanted = fleet.settings.voters ?? Math.max(DEFAULT_VOTERS, voters.length + 1 - (voters.length % 2))
  const hasSpare = able.length > alive
  if (voters.length > wanted) return `more than ${wanted}`
  if (hasSpare && gone.length > 0) return 'one is gone, and there is a spare'
  if (hasSpare && voters.length > 2 && voters.length % 2 === 0) return 'an even number'
  if (able.length > 2 && alive < Math.min(wanted, 2)) return 'what is acknowledged is on one disk'
  const faultTolerance = alive - Math.floor(voters.length / 2) - 1
  const possible = Math.floor((Math.min(able.length, wanted) - 1) / 2)
  if (hasSpare && voters.length >= 3 && !mayGrow(fleet, voters)) return null
  return faultTolerance < possible && (hasSpare || mayDrop(fleet, voters, gone))
    ? `they tolerate ${faultTolerance} of ${possible}`
    : null
}

/** Returns whether the leader may demote the voters in `gone` even though no non-voter replaces them. */
function mayDrop(fleet: Fleet, voters: readonly Pod[], gone: readonly Pod[]): boolean {
  const { settings, requestedVoters } = fleet
  const isAllowed = settings.shrinkOnClose || voters.length - gone.length >= requestedVoters
  return isAllowed && gone.every((pod) => isKnownAsClosed(fleet, pod) && isGivenUp(fleet, pod))
}

/** Returns whether two of the non-voters can be promoted without making the quorum depend on a single zone. */
function mayGrow(fleet: Fleet, voters: readonly Pod[]): boolean {
  const spares = fleet.running.filter((pod) => mayVote(pod) && !voters.includes(pod))
  const listed = fleet.configuration.members.flatMap(({ id }) => fleet.pods.get(id) ?? []).filter(mayVote)
  const zones = zonesOf(listed)
  const isSafe = (grown: readonly Pod[]): boolean =>
    zones.every((zone) => survivesZone(grown, zone) || (zones.length < 3 && !survivesZone(voters, zone)))
  return spares.some((one, at) => spares.slice(at + 1).some((other) => isSafe([...voters, one, other])))
}

function zoneProblemOf({ configuration, running, pods }: Fleet, voters: readonly Pod[]): string | null {
  const untagged = configuration.members.find((member) => {
    const pod = pods.get(member.id)
    return pod?.state === 'running' && tagsOf(member)?.zone !== pod.tags.zone
  })
  if (untagged !== undefined) return `the zone of ${untagged.id} isn't recorded`
  const zone = majorityZoneOf(voters)
  const mistaken = running.find(({ cluster }) => cluster?.health().majorityZone !== zone)
  return mistaken === undefined ? null : `health() of ${mistaken.id} doesn't report ${zone} as the majority zone`
}

/** Returns whether the run waits long enough at its end for the leader to treat this process as permanently gone. */
function isGivenUp(fleet: Fleet, pod: Pod): boolean {
  return fleet.settings.patience >= (pod.tags.votes === 'diskless' || isKnownAsClosed(fleet, pod) ? GONE : LONG_GONE)
}

/**
 * Returns whether any leader is sure to know that the process closed cleanly. Snapshots don't record the `bye` command
 * that a closing process sends, so in runs with snapshots a leader may mistake a close for a crash.
 */
function isKnownAsClosed({ settings }: Fleet, { byeIndex }: Pod): boolean {
  return byeIndex !== null && settings.shape.options.snapshot === undefined
}
