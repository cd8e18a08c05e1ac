// Who should vote, as a pure function. It tries every set that differs from the present one by at most two voters out and two in, or by
// all that are gone, and takes the best by one order.
// Nothing changes unless a set is better, so votes can't move in a circle.
import { failureTolerance } from '../../node/rules/failure-tolerance.js'
import type { MemberHealth } from './member-health.js'

type Some = readonly MemberHealth[]

/** More spares than this add no better set, only work. */
const MOST_SPARES = 9
/** The cluster never shrinks below this by itself: the last voter's machine may not return, and two whole copies would be worthless. */
const FEWEST_VOTERS = 3

/**
 * The ids of those who should vote; null if all stays as it is.
 * @param wanted - how many votes there should be: an odd number
 */
export function wantedVoters(seen: readonly MemberHealth[], wanted: number): readonly string[] | null {
  const voters = seen.filter(({ votes }) => votes)
  let best = { set: voters, score: [...scoreOf(voters, wanted), 0] }
  for (const [out, into] of exchangesOf(voters, sparesAmong(seen))) {
    const set = [...voters.filter((voter) => !out.includes(voter)), ...into]
    const score = [...scoreOf(set, wanted), -out.length - into.length]
    if (isBetter(score, best.score) && isAllowed({ voters, set, out, wanted })) best = { set, score }
  }
  return best.set === voters ? null : best.set.map(({ id }) => id)
}

/**
 * The voters to remove and to add. When a whole deployment closes at once, nothing less than all of them may leave a
 * majority.
 */
function exchangesOf(
  voters: readonly MemberHealth[],
  spares: readonly MemberHealth[],
): readonly (readonly [out: Some, into: Some])[] {
  const gone = voters.filter((voter) => !stays(voter)).slice(0, spares.length)
  const additions = upToTwoOf(spares)
  const small = upToTwoOf(voters).flatMap((out) => additions.map((into) => [out, into] as const))
  return [...small, [gone, spares.slice(0, gone.length)]]
}

/** The youngest first, because a deployment stops the old ones next; but one of each zone before a second of any. */
function sparesAmong(seen: readonly MemberHealth[]): readonly MemberHealth[] {
  const spares = seen.filter(
    ({ votes, tags, isHealthy, isGone }) => !votes && tags?.votes === 'may' && isHealthy && !isGone,
  )
  const youngestFirst = spares.toSorted((one, other) => other.addedAt - one.addedAt)
  const placeInZone = (spare: MemberHealth): number =>
    youngestFirst.filter((each) => zoneOf(each) === zoneOf(spare)).indexOf(spare)
  return youngestFirst.toSorted((one, other) => placeInZone(one) - placeInZone(other)).slice(0, MOST_SPARES)
}

/** Compared number by number; more is better. A voter that is silent and not gone yet counts: it probably restarts. */
function scoreOf(set: readonly MemberHealth[], wanted: number): readonly number[] {
  const staying = set.filter(stays)
  const inOneZone = Math.max(0, ...staying.map((one) => staying.filter((other) => isNear(one, other)).length))
  const hasZones = staying.some((voter) => zoneOf(voter) !== undefined)
  return [
    Math.min(failureTolerance(set, stays), mostLosses(wanted)),
    // What is acknowledged should be on two disks.
    Math.min(staying.length, wanted, 2),
    Number(set.length < FEWEST_VOTERS || set.length % 2 === 1),
    -Math.max(0, set.length - wanted),
    staying.length - set.length,
    Number(hasZones && staying.length - inOneZone > set.length / 2),
    hasZones ? -inOneZone : 0,
  ]
}

interface Exchange {
  readonly voters: readonly MemberHealth[]
  readonly set: readonly MemberHealth[]
  readonly out: readonly MemberHealth[]
  readonly wanted: number
}

function isAllowed({ voters, set, out, wanted }: Exchange): boolean {
  // By those who answer now, too: it may be the healthy ones that would go.
  const bearsNow = (some: readonly MemberHealth[]): number => failureTolerance(some, ({ isResponsive }) => isResponsive)
  if (bearsNow(set) < Math.max(0, Math.min(bearsNow(voters), mostLosses(wanted)))) return false
  const lost = voters.length - set.length
  if (lost <= 0) return lost === 0 || set.length <= wanted
  // Votes that nobody takes over: those beyond the number that is wanted, or of voters without whom the cluster
  // tolerates more failures.
  if (set.length >= wanted) return true
  const bearsMore = failureTolerance(set, stays) > failureTolerance(voters, stays)
  return bearsMore && set.length >= FEWEST_VOTERS && out.filter(({ isLongGone }) => isLongGone).length >= lost
}

function stays({ isGone, tags }: MemberHealth): boolean {
  return !isGone && (tags === null || tags.votes === 'may')
}

function mostLosses(voters: number): number {
  return Math.floor((voters - 1) / 2)
}

function zoneOf({ tags }: MemberHealth): string | undefined {
  return tags?.zone
}

/** A process without a zone fails alone. */
function isNear(one: MemberHealth, other: MemberHealth): boolean {
  return one === other || (zoneOf(one) !== undefined && zoneOf(one) === zoneOf(other))
}

function isBetter(score: readonly number[], than: readonly number[]): boolean {
  const at = score.findIndex((value, place) => value !== than[place])
  return at !== -1 && (score[at] ?? 0) > (than[at] ?? 0)
}

function upToTwoOf<T>(all: readonly T[]): readonly (readonly T[])[] {
  return [[], ...all.flatMap((one, at) => [[one], ...all.slice(at + 1).map((other) => [one, other])])]
}
