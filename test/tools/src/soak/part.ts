// One part of the soak search, as plain data: which runs come next, and how their results update it. The same commit
// and part number always give the same runs in the same order, regardless of interruptions and thread count.
import { isLayerProfile, type Profile, PROFILES } from '../swarm/swarm.js'
import type { SeedResult } from '../sim/run-seed.js'
import { flagsOf } from '../sim/script-commands.js'
import type { SeedRequest } from '../sim/seed-thread.js'

/** Part N uses consecutive seeds starting at N times this value, so no two parts share a run. */
export const SEEDS_PER_PART = 1_000_000_000

/** Number of runs that are planned and saved together. At most half of them follow up on leads. */
const BATCH_RUNS = 64
/**
 * Follow-up runs that a lead earns: for a bucket that its profile had never hit, and for a new record count in a
 * bucket.
 */
const RUNS_FOR_BUCKET = 32
const RUNS_FOR_RECORD = 8
/**
 * Maximum number of leads; the oldest are dropped. The first runs of a part all reach new coverage, and little of that
 * is rare.
 */
export const MAX_LEADS = 64
/** Maximum number of violations recorded in detail. Further ones are only counted. */
export const MAX_FINDINGS = 100

/** A run configuration that reached new coverage, and so gets follow-up runs. */
interface Lead {
  readonly profile: Profile
  /** The seed that determined the run's cluster, clients and fault kinds; null if the profile has no `--like`. */
  readonly like: string | null
  runsLeft: number
}

export interface Part {
  readonly number: number
  readonly commit: string
  readonly bug: string | null
  readonly sums: Record<'runs' | 'followUps' | 'simulatedMs' | 'faults' | 'operations' | 'violations', number>
  /**
   * Bit length of the highest count in a single run, by profile and bucket. A new record therefore requires the next
   * power of two.
   */
  readonly reached: Record<string, number>
  /** Open leads, newest first. */
  leads: Lead[]
  readonly findings: { readonly violation: string; readonly replay: string }[]
}

export function newPart(identity: Pick<Part, 'number' | 'commit' | 'bug'>): Part {
  const sums = { runs: 0, followUps: 0, simulatedMs: 0, faults: 0, operations: 0, violations: 0 }
  return { ...identity, sums, reached: {}, leads: [], findings: [] }
}

/**
 * Plans the next batch of runs and deducts them from their leads. The part must not be saved until all of them are
 * counted.
 */
export function takeBatch(part: Part): readonly SeedRequest[] {
  const { sums } = part
  const firstSeed = BigInt(part.number) * BigInt(SEEDS_PER_PART) + BigInt(sums.runs)
  return Array.from({ length: BATCH_RUNS }, (_, at) => {
    const run = { seed: firstSeed + BigInt(at), bug: part.bug ?? undefined }
    const [lead] = part.leads
    if (lead === undefined || at % 2 === 0) {
      const freshCount = sums.runs + at - sums.followUps
      return { ...run, profile: PROFILES[freshCount % PROFILES.length] as Profile }
    }
    sums.followUps += 1
    lead.runsLeft -= 1
    if (lead.runsLeft === 0) part.leads.shift()
    return { ...run, profile: lead.profile, like: lead.like === null ? undefined : BigInt(lead.like) }
  })
}

/** Counts a run. Returns the buckets in which it set a new coverage record for its profile. */
export function countRun(part: Part, order: SeedRequest, result: SeedResult): readonly string[] {
  const { sums } = part
  sums.runs += 1
  sums.simulatedMs += Math.round(result.simulatedMs)
  sums.faults += result.faults
  sums.operations += result.calls
  if (result.violation === null) return recordCoverage(part, order, result)
  sums.violations += 1
  if (part.findings.length < MAX_FINDINGS) part.findings.push({ violation: result.violation, replay: replayOf(order) })
  return []
}

export function replayOf(order: SeedRequest): string {
  return `npm run sim -- --seed ${order.seed} --seeds 1${flagsOf(order)}`
}

function recordCoverage(part: Part, { seed, profile, like = seed }: SeedRequest, { coverage }: SeedResult): string[] {
  const newBuckets: string[] = []
  let runsLeft = RUNS_FOR_RECORD
  for (const [bucket, count] of Object.entries(coverage)) {
    const name = `${profile} ${bucket}`
    const before = part.reached[name] ?? 0
    const digits = count.toString(2).length
    if (digits <= before) continue
    if (before === 0) runsLeft = RUNS_FOR_BUCKET
    part.reached[name] = digits
    newBuckets.push(bucket)
  }
  if (newBuckets.length > 0) addLead(part, { profile, like: isLayerProfile(profile) ? null : String(like), runsLeft })
  return newBuckets
}

/** Adds a lead. An existing lead that finds new coverage again moves to the front. */
function addLead(part: Part, lead: Lead): void {
  const known = part.leads.find(({ profile, like }) => profile === lead.profile && like === lead.like)
  const renewed = { ...lead, runsLeft: Math.max(lead.runsLeft, known?.runsLeft ?? 0) }
  part.leads = [renewed, ...part.leads.filter((other) => other !== known)].slice(0, MAX_LEADS)
}
