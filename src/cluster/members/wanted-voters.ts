// Chooses the voters, as a pure function. It scores every set that differs from the current one by at most two removals
// and two additions, or by replacing all voters that are gone, and picks the best. Only a strictly better set causes a
// change, so the choice can't oscillate.
//
// A voter is replaced in one step, because a crash between a promotion and a demotion would leave four voters, which
// tolerate no more failures than three.
//
// Five voters may shrink to three. A rollout of three processes that starts the new ones first raises the voters to
// five, and once the old ones have stopped, three of five would tolerate no failure.
import { failureTolerance } from '../../node/reporting/failure-tolerance.js'
import type { MemberHealth } from './member-health.js'
import { hasResigned, MIN_VOTERS, requestedVoters } from './shrinking.js'
import { countFailureDomains, majorityZoneOf, survivesZone, zoneOf, zonesOf } from './zones.js'

type MemberList = readonly MemberHealth[]

/** Maximum number of spares considered. More would add work without producing a better set. */
const MAX_SPARES = 9

/**
 * Returns the ids of the members that should vote, or null if nothing should change.
 * @param voterTarget - the target number of voters, an odd number
 */
export function wantedVoters(memberHealth: readonly MemberHealth[], voterTarget: number): readonly string[] | null {
  const voters = memberHealth.filter(({ votes }) => votes)
  let best = { set: voters, score: [...scoreOf(voters, voterTarget), 0] }
  for (const [out, into] of exchangesOf(voters, sparesAmong(memberHealth))) {
    const set = [...voters.filter((voter) => !out.includes(voter)), ...into]
    const score = [...scoreOf(set, voterTarget), -out.length - into.length]
    const exchange = { voters, set, out, voterTarget }
    if (isBetter(score, best.score) && isAllowed(exchange) && keepsZones(exchange, memberHealth)) best = { set, score }
  }
  return best.set === voters ? null : best.set.map(({ id }) => id)
}

/**
 * Returns the candidate membership changes, each as voters to remove and non-voters to promote. One candidate replaces
 * all departed voters together, which may be the only way to keep a quorum when a whole deployment shuts down.
 */
function exchangesOf(
  voters: readonly MemberHealth[],
  spares: readonly MemberHealth[],
): readonly (readonly [out: MemberList, into: MemberList])[] {
  const gone = voters.filter((voter) => !stays(voter)).slice(0, spares.length)
  const additions = upToTwoOf(spares)
  const small = upToTwoOf(voters).flatMap((out) => additions.map((into) => [out, into] as const))
  return [...small, [gone, spares.slice(0, gone.length)]]
}

/**
 * Returns the non-voting members that may be promoted. The newest come first, because a rolling deployment stops the
 * older ones next. They are also interleaved by zone: one from each zone comes before a second from any zone.
 */
function sparesAmong(memberHealth: readonly MemberHealth[]): readonly MemberHealth[] {
  const spares = memberHealth.filter(
    ({ votes, tags, isHealthy, isGone }) => !votes && tags?.votes === 'may' && isHealthy && !isGone,
  )
  const youngestFirst = spares.toSorted((one, other) => other.addedAt - one.addedAt)
  const placeInZone = (spare: MemberHealth): number =>
    youngestFirst.filter((each) => zoneOf(each) === zoneOf(spare)).indexOf(spare)
  return youngestFirst.toSorted((one, other) => placeInZone(one) - placeInZone(other)).slice(0, MAX_SPARES)
}

/**
 * Scores a set of voters. Scores compare lexicographically, and higher is better. A voter that has been silent only
 * briefly still counts as available, because it is probably restarting.
 */
function scoreOf(set: readonly MemberHealth[], voterTarget: number): readonly number[] {
  const staying = set.filter(stays)
  const inOneZone = Math.max(
    0,
    ...staying.map((one) => staying.filter((other) => sharesFailureDomain(one, other)).length),
  )
  const hasZones = staying.some((voter) => zoneOf(voter) !== undefined)
  const tolerance = Math.min(failureTolerance(set, stays), maxFailures(voterTarget))
  return [
    Math.min(tolerance, 1),
    // Rank surviving the loss of any one zone above surviving a second machine failure, because the machines of a zone
    // fail together.
    Number(tolerance >= 1 && zonesOf(set).every((zone) => survivesZone(set, zone, stays))),
    tolerance,
    // Prefer at least two running voters, so that acknowledged writes are on two disks.
    Math.min(staying.length, voterTarget, 2),
    Number(set.length < MIN_VOTERS || set.length % 2 === 1),
    -Math.max(0, set.length - voterTarget),
    staying.length - set.length,
    Number(hasZones && staying.length - inOneZone > set.length / 2),
    hasZones ? -inOneZone : 0,
  ]
}

interface Exchange {
  readonly voters: readonly MemberHealth[]
  readonly set: readonly MemberHealth[]
  readonly out: readonly MemberHealth[]
  readonly voterTarget: number
}

function isAllowed({ voters, set, out, voterTarget }: Exchange): boolean {
  // Also check fault tolerance counting only the members that respond right now, because the new voter set might drop
  // the responsive ones.
  const toleranceNow = (some: readonly MemberHealth[]): number =>
    failureTolerance(some, ({ isResponsive }) => isResponsive)
  if (toleranceNow(set) < Math.max(0, Math.min(toleranceNow(voters), maxFailures(voterTarget)))) return false
  // Don't grow from one voter to two, because writes would stop if either failed. The exception is when the option
  // `members` lists exactly these two: the user then wants two copies of the data.
  if (voters.length === 1 && set.length === 2 && !set.every(({ tags }) => tags?.members === 2)) return false
  // Never make a member with `leadership: 'avoid'` (a tiebreaker) the sole voter, because it must not hold the only
  // up-to-date copy of the data.
  if (set.length === 1 && voterTarget > 1 && set[0]?.tags?.leadership === 'avoid') return false
  const lost = voters.length - set.length
  // Add voters only while all voters are responsive. A new member may be meant to replace a dead voter, and enlarging
  // the set would keep the dead voter in it.
  if (lost <= 0) return lost === 0 || (set.length <= voterTarget && set.every(({ isResponsive }) => isResponsive))
  if (set.length >= voterTarget) return true
  // A rolling deployment temporarily adds voters beyond the requested number. Such surplus voters are dropped once they
  // have shut down. Going below the requested number requires voters that closed with `shrinkOnClose`. A voter that
  // merely stopped responding is never dropped.
  const isSurplus = set.length >= requestedVoters(voters)
  const departed = out.filter((voter) => voter.isLongGone && (isSurplus ? voter.hasClosed : hasResigned(voter)))
  const toleratesMore = failureTolerance(set, stays) > failureTolerance(voters, stays)
  return toleratesMore && set.length >= MIN_VOTERS && departed.length >= lost
}

/** Returns whether the new set of voters survives the loss of any zone whose loss the current set survives. */
function keepsZones({ voters, set, voterTarget }: Exchange, memberHealth: readonly MemberHealth[]): boolean {
  // Fewer than three voters tolerate no failure, so there is no zone tolerance to preserve.
  if (Math.min(voters.length, voterTarget) < MIN_VOTERS) return true
  const keeps = (counts: (voter: MemberHealth) => boolean): boolean =>
    zonesOf(set).every((zone) => survivesZone(set, zone, counts) || !survivesZone(voters, zone, counts))
  if (!keeps(stays) || !keeps(({ isResponsive }) => isResponsive)) return false
  // Repeat the check counting only healthy voters, because a new leader assumes that every voter is responsive until a
  // response from that voter is overdue.
  if (!keeps(({ isHealthy }) => isHealthy)) return false
  // Don't grow to a set of voters with its majority in one zone if the eligible members span three zones, as when the
  // only member of the third zone is restarting. The added voters couldn't be demoted when that member returns, because
  // the cluster would then tolerate fewer machine failures.
  const grows = set.length >= voters.length + 2
  const eligible = memberHealth.filter(({ tags, isExcluded }) => !isExcluded && (tags === null || tags.votes === 'may'))
  return !grows || majorityZoneOf(set) === undefined || countFailureDomains(eligible) < MIN_VOTERS
}

function stays({ isGone, tags }: MemberHealth): boolean {
  return !isGone && (tags === null || tags.votes === 'may')
}

function maxFailures(voters: number): number {
  return Math.floor((voters - 1) / 2)
}

/** Returns whether two members share a failure domain. A process without a zone is its own failure domain. */
function sharesFailureDomain(one: MemberHealth, other: MemberHealth): boolean {
  return one === other || (zoneOf(one) !== undefined && zoneOf(one) === zoneOf(other))
}

function isBetter(score: readonly number[], than: readonly number[]): boolean {
  const at = score.findIndex((value, place) => value !== than[place])
  return at !== -1 && (score[at] ?? 0) > (than[at] ?? 0)
}

function upToTwoOf<T>(all: readonly T[]): readonly (readonly T[])[] {
  return [[], ...all.flatMap((one, at) => [[one], ...all.slice(at + 1).map((other) => [one, other])])]
}
