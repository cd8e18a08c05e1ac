// Parses the command line of `npm run sim`, with a one-line error for invalid input.
import { oneOf } from '../../../../dist/base/option-checks.js'
import { BUGS, bugNames } from '../bugs/index.js'
import { parseCount, parseOptions, parseSeed, UsageError } from '../base/command-line.js'
import { DEFAULT_SHRINK_RUNS } from './script-commands.js'
import { MAX_SEED } from '../../../../dist/testing/base/prng.js'
import { isLayerProfile, type Profile, PROFILES } from '../swarm/swarm.js'

export interface SimArguments {
  readonly firstSeed: bigint
  readonly seedCount: number
  readonly profile: Profile
  /** Seed that supplies the cluster, clients and fault kinds for all runs. */
  readonly like: bigint | undefined
  readonly bug: string | undefined
  /** Directory to write each run's history to. */
  readonly historiesTo: string | undefined
  /** Output file for the NDJSON trace. Requires a single seed. */
  readonly traceFile: string | undefined
  /** Output file for the seeds that first hit each coverage bucket. */
  readonly corpusFile: string | undefined
  /** Script to run instead of seeds. */
  readonly scriptFile: string | undefined
  readonly wantsShrink: boolean
  /** Maximum number of runs when shrinking. */
  readonly shrinkRuns: number
  readonly wantsHelp: boolean
}

export const SIM_USAGE: string = `usage: npm run sim -- [--seeds N] [--seed S] [--profile P] [--like S] [--bug NAME] [--trace FILE] [--corpus FILE] [--histories DIR]
       npm run sim -- --seed S --shrink [--shrink-runs N] [--profile P] [--like S] [--bug NAME]
       npm run sim -- --script FILE [--bug NAME] [--trace FILE]
  --seeds N      how many seeds to run, S to S+N-1 (default 100, or 1 with --trace)
  --seed S       the first seed, 0 to 2^64-1 (default 1)
  --profile P    what the runs are like: ${PROFILES.join(', ')} (default is a mix of all)
  --like S       give each run the cluster, clients and kinds of faults of this seed
  --bug NAME     switch a seeded bug on: ${Object.keys(BUGS).join(', ')}
  --trace FILE   write every event of one seed as lines of JSON
  --corpus FILE  write the seeds that were the first to hit some bucket of the coverage
  --histories DIR  write what the clients of each run saw, for npm run linearizability:compare
  --shrink       make the run of one failing seed small, and write it as a script to shrunk-S.txt
  --shrink-runs N  most runs of a shrink (default ${DEFAULT_SHRINK_RUNS})
  --script FILE  run a script in place of seeds`

/** Maximum number of seeds per invocation. */
const MAX_SEEDS = 10_000_000

/** @throws UsageError naming the invalid argument and its value */
export function parseSimArguments(argv: readonly string[]): SimArguments {
  const raw = parse(argv)
  const { seed = '1', seeds, profile = 'default', bug, trace: traceFile, help: wantsHelp = false } = raw
  const wantsShrink = isShrink(raw)
  const isOneRun = traceFile !== undefined || wantsShrink || raw.script !== undefined
  const seedCount = parseCount('--seeds', seeds ?? (isOneRun ? '1' : '100'), { most: MAX_SEEDS })
  const shrinkRuns = parseCount('--shrink-runs', raw['shrink-runs'] ?? String(DEFAULT_SHRINK_RUNS), { most: MAX_SEEDS })
  const firstSeed = parseSeed(seed)
  if (firstSeed + BigInt(seedCount) - 1n > MAX_SEED) {
    throw new UsageError(`--seed ${seed} with --seeds ${seedCount} goes beyond the last seed, ${MAX_SEED}`)
  }
  if (bug !== undefined && !bugNames().includes(bug)) {
    throw new UsageError(`unknown --bug '${bug}': use ${oneOf(bugNames())}`)
  }
  if (raw.corpus !== undefined && profile !== 'default') {
    throw new UsageError(`--corpus is of the default profile: leave --profile ${profile} out`)
  }
  checkOneRun(raw, seedCount)
  checkSwarmOnly(raw)
  return {
    firstSeed,
    seedCount,
    profile: parseProfile(profile),
    like: raw.like === undefined ? undefined : parseSeed(raw.like, '--like'),
    bug,
    historiesTo: raw.histories,
    traceFile,
    corpusFile: raw.corpus,
    scriptFile: raw.script,
    wantsShrink,
    shrinkRuns,
    wantsHelp,
  }
}

type RawArguments = ReturnType<typeof parse>

function isShrink(raw: RawArguments): boolean {
  return raw.shrink === true || raw['shrink-runs'] !== undefined
}

/** Validates the options that require a single run, and rejects conflicting combinations. */
function checkOneRun(raw: RawArguments, seedCount: number): void {
  const wantsShrink = isShrink(raw)
  const what = raw.trace !== undefined ? '--trace writes' : wantsShrink ? '--shrink takes' : '--script is'
  if ((raw.trace !== undefined || wantsShrink || raw.script !== undefined) && seedCount !== 1) {
    throw new UsageError(`${what} one run, but --seeds is ${seedCount}: use --seeds 1`)
  }
  if (
    raw.script !== undefined &&
    (wantsShrink || [raw.seed, raw.corpus, raw.profile].some((value) => value !== undefined))
  ) {
    throw new UsageError(
      '--script runs one script, with the seed that it contains: leave --seed, --profile, --shrink and --corpus out',
    )
  }
  if (wantsShrink && isLayerProfile(raw.profile)) {
    throw new UsageError(`--shrink doesn't support this profile: leave it out with --profile ${raw.profile}`)
  }
  if (wantsShrink && (raw.trace !== undefined || raw.corpus !== undefined)) {
    throw new UsageError('--shrink writes a script: leave --trace and --corpus out')
  }
}

/** Validates the options that only apply to swarm-generated runs. */
function checkSwarmOnly(raw: RawArguments): void {
  const { like, histories, profile } = raw
  if (like !== undefined && isLayerProfile(profile)) {
    throw new UsageError(`--like is for the other profiles: leave it out with --profile ${profile}`)
  }
  if (like !== undefined && (raw.script !== undefined || raw.corpus !== undefined)) {
    throw new UsageError('--like changes what a seed draws: leave --script and --corpus out')
  }
  if (histories !== undefined && (isLayerProfile(profile) || profile === 'sessions')) {
    throw new UsageError(`--histories needs every write, and the clients of --profile ${profile} record only some`)
  }
  if (histories !== undefined && (isShrink(raw) || raw.script !== undefined)) {
    throw new UsageError('--histories is for the runs of seeds: leave --shrink and --script out')
  }
}

function parse(argv: readonly string[]) {
  const text = { type: 'string' } as const
  const texts = { seed: text, seeds: text, profile: text, like: text, bug: text, trace: text, corpus: text }
  const ofScripts = { script: text, shrink: { type: 'boolean' }, 'shrink-runs': text } as const
  return parseOptions(argv, { ...texts, ...ofScripts, histories: text, help: { type: 'boolean' } })
}

function parseProfile(text: string): Profile {
  const profile = PROFILES.find((name) => name === text)
  if (profile !== undefined) return profile
  throw new UsageError(`unknown --profile '${text}': use ${oneOf(PROFILES)}`)
}
