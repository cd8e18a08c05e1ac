// One part of the long search, as plain data: which runs come next, and what their results change. The same commit and the same
// number always give the same runs in the same order, however often the search is stopped and however many threads it has.
import { isOfLayer, type Profile, PROFILES } from '../swarm/swarm.js'
import type { SeedResult } from '../sim/run-seed.js'
import { flagsOf } from '../sim/script-commands.js'
import type { SeedOrder } from '../sim/seed-thread.js'

/** Part N has the seeds from N times this on, and each run takes the next one. So no two parts share a run. */
export const SEEDS_PER_PART = 1_000_000_000

/** Runs that are planned together and saved together. At most half of them follow leads. */
const BATCH_RUNS = 64
/** Runs that a lead earns: for a bucket that its profile had never hit, and for one that it hit more often than ever. */
const RUNS_FOR_BUCKET = 32
const RUNS_FOR_RECORD = 8
/** Beyond this the oldest leads are dropped: the first runs of a part all reach something new, and little of it is rare. */
export const MAX_LEADS = 64
/** Further violations are only counted. */
export const MAX_FINDINGS = 100

/** A kind of run that reached something new. */
interface Lead {
  readonly profile: Profile
  /** The seed that drew its cluster, clients and kinds of faults; null where a profile has no `--like`. */
  readonly like: string | null
  runsLeft: number
}

export interface Part {
  readonly number: number
  readonly commit: string
  readonly bug: string | null
  readonly sums: Record<'runs' | 'followUps' | 'simulatedMs' | 'faults' | 'operations' | 'violations', number>
  /** By profile and bucket: the binary digits of the highest count in one run. So a record has to double. */
  readonly reached: Record<string, number>
  /** The newest first. */
  leads: Lead[]
  readonly findings: { readonly violation: string; readonly replay: string }[]
}

export function newPart(identity: Pick<Part, 'number' | 'commit' | 'bug'>): Part {
  const sums = { runs: 0, followUps: 0, simulatedMs: 0, faults: 0, operations: 0, violations: 0 }
  return { ...identity, sums, reached: {}, leads: [], findings: [] }
}

/** Plans the next runs, and charges their leads. The part must not be saved before all of them are counted. */
export function takeBatch(part: Part): readonly SeedOrder[] {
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

/** Counts a run. Returns the buckets in which it got further than all runs of its profile before. */
export function countRun(part: Part, order: SeedOrder, result: SeedResult): readonly string[] {
  const { sums } = part
  sums.runs += 1
  sums.simulatedMs += Math.round(result.simulatedMs)
  sums.faults += result.faults
  sums.operations += result.calls
  if (result.violation === null) return noteCoverage(part, order, result)
  sums.violations += 1
  if (part.findings.length < MAX_FINDINGS) part.findings.push({ violation: result.violation, replay: replayOf(order) })
  return []
}

export function replayOf(order: SeedOrder): string {
  return `npm run sim -- --seed ${order.seed} --seeds 1${flagsOf(order)}`
}

function noteCoverage(part: Part, { seed, profile, like = seed }: SeedOrder, { coverage }: SeedResult): string[] {
  const news: string[] = []
  let runsLeft = RUNS_FOR_RECORD
  for (const [bucket, count] of Object.entries(coverage)) {
    const name = `${profile} ${bucket}`
    const [before, digits] = [part.reached[name] ?? 0, count.toString(2).length]
    if (digits <= before) continue
    if (before === 0) runsLeft = RUNS_FOR_BUCKET
    part.reached[name] = digits
    news.push(bucket)
  }
  if (news.length > 0) addLead(part, { profile, like: isOfLayer(profile) ? null : String(like), runsLeft })
  return news
}

/** A lead that pays off again moves to the front. */
function addLead(part: Part, lead: Lead): void {
  const known = part.leads.find(({ profile, like }) => profile === lead.profile && like === lead.like)
  const renewed = { ...lead, runsLeft: Math.max(lead.runsLeft, known?.runsLeft ?? 0) }
  part.leads = [renewed, ...part.leads.filter((other) => other !== known)].slice(0, MAX_LEADS)
}
