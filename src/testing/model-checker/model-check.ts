// `modelCheck`: a breadth-first search of every state of a small cluster of real cores. It is synchronous and has no
// time limit.
import { oneOf } from '../../base/option-checks.js'
import { guardNamed, removedGuardNames } from './removed-guards.js'
import { MAX_NODES, type Model } from './model.js'
import { Search, type SearchResult } from './search.js'

/** Optional features that a search can include besides elections and replication. */
export type ModelCheckFeature = 'preVote' | 'membership' | 'snapshot' | 'readIndex' | 'lease' | 'transfer' | 'versions'

const FEATURES: readonly string[] = [
  'preVote',
  'membership',
  'snapshot',
  'readIndex',
  'lease',
  'transfer',
  'versions',
] satisfies readonly ModelCheckFeature[]

/** Options of `modelCheck`. */
export interface ModelCheckOptions {
  /** Number of voters, 1 to 5. */
  voters: number
  /** Highest term for which an election may start. */
  maxTerm: number
  /**
   * Log length at which a leader stops accepting commands. A new leader may still append its initial no-op entry beyond
   * this length.
   */
  maxEntries: number
  /**
   * Maximum number of crashes in one run, across all nodes. With crashes, writes take time and may be lost.
   * @defaultValue 0
   */
  crashes?: number | undefined
  /**
   * The features to include:
   * - `preVote`: pre-vote messages are sent, and leader stickiness applies. Without it every pre-vote is granted.
   * - `readIndex`: one read on any node, and the heartbeats of its round.
   * - `membership`: one change, which removes either one voter or, through joint consensus, all but one.
   * - `snapshot`: any node may take a snapshot at any time, and compacts its log.
   * - `transfer`: any leader may transfer leadership to any node, and may abort the transfer.
   * - `lease`: voters grant leases to their leader, all clocks take two steps of half a lease, and a node with a lease
   *   may be asked to read at any moment. With `readIndex`, that read also uses the lease if there is one.
   * - `versions`: each node starts with a program that supports version 2 of the state machine. A crash rolls it back
   *   to one that supports only version 1, and the next crash upgrades it again. Leaders raise the version as soon as
   *   they are allowed to.
   * @defaultValue none
   */
  features?: readonly ModelCheckFeature[] | undefined
  /**
   * The name of a guard to remove (see `npm run modelcheck -- --help`), or of a seeded bug that replaces a rule of the
   * core. The names are not a stable API.
   */
  bug?: string | undefined
  /** Maximum number of states to visit. @defaultValue 5,000,000 */
  maxStates?: number | undefined
}

const DEFAULT_MAX_STATES = 5_000_000
/**
 * Number of clock steps in a run with leader leases. It equals one lease duration, so a lease granted at the start of
 * the run has expired by its end.
 */
const LEASE_STEPS = 2

/**
 * Visits every state within the bounds. A violation comes with the shortest run that leads to it.
 * @throws RangeError for invalid bounds, an unknown feature, or an unknown bug
 */
export function modelCheck(options: ModelCheckOptions): SearchResult {
  const { bug } = options
  const guard = bug === undefined ? null : guardNamed(bug)
  if (bug !== undefined && guard === null) {
    throw new RangeError(`unknown bug '${bug}': use ${oneOf(removedGuardNames())}`)
  }
  return new Search(modelOf(options), { guard }).run()
}

function modelOf(options: ModelCheckOptions): Model {
  const { voters, maxTerm, maxEntries, crashes = 0, features = [], maxStates = DEFAULT_MAX_STATES } = options
  requireCount('voters', voters, { least: 1, most: MAX_NODES })
  requireCount('maxTerm', maxTerm, { least: 1, most: 9 })
  requireCount('maxEntries', maxEntries, { least: 0, most: 9 })
  requireCount('crashes', crashes, { least: 0, most: 9 })
  requireCount('maxStates', maxStates, { least: 1, most: 2 ** 30 })
  const unknown = features.find((feature) => !FEATURES.includes(feature))
  if (unknown !== undefined) throw new RangeError(`unknown feature '${unknown}': use ${oneOf(FEATURES)}`)
  const leases = features.includes('lease') ? LEASE_STEPS : 0
  const reads = features.includes('readIndex') ? 1 : 0
  return {
    name: 'modelCheck',
    description: 'bounds of the caller',
    voters,
    maxTerm,
    maxEntries,
    crashes,
    wipes: false,
    oldDisks: [],
    programs: features.includes('versions') ? [2, 1, 2] : [],
    reads,
    leases,
    learners: 0,
    lastTermReplicates: true,
    changes: features.includes('membership') ? smallerMemberships(voters) : [],
    maxChanges: features.includes('membership') ? 1 : 0,
    transfers: features.includes('transfer'),
    snapshotters: features.includes('snapshot') ? Array.from({ length: voters }, (_, node) => node) : [],
    candidates: null,
    preVote: features.includes('preVote') ? 'real' : 'assumed',
    disks: crashes > 0 ? 'slow' : 'instant',
    heartbeats: reads > 0 ? 'any' : leases > 0 ? 'beforeLastTerm' : 'lost',
    start: { type: 'disks', disks: [] },
    resends: true,
    sendsEagerly: false,
    appendEntries: 1,
    inflightMessages: 1,
    maxStates,
  }
}

/** Returns every voter set that results from removing either one voter, or all voters except one. */
function smallerMemberships(voters: number): readonly (readonly number[])[] {
  const all = Array.from({ length: voters }, (_, node) => node)
  const alone = all.map((node) => [node])
  return voters < 3 ? alone : [...alone, ...all.map((gone) => all.filter((node) => node !== gone))]
}

function requireCount(name: string, value: number, { least, most }: { least: number; most: number }): void {
  if (Number.isInteger(value) && value >= least && value <= most) return
  throw new RangeError(`${name} is ${value}: use a whole number from ${least} to ${most}`)
}
