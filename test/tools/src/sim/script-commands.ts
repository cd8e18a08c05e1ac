// The script commands of `npm run sim`: `--shrink` reduces a failing seed to a script, and `--script` runs a script.
import { readFileSync, writeFileSync } from 'node:fs'
import { runSeedGuarded } from './guarded-run.js'
import type { SeedResult } from './run-seed.js'
import type { Profile } from '../swarm/swarm.js'
import { PlanRecorder } from '../plan/plan-recorder.js'
import type { SimulationPlan } from '../plan/plan.js'
import { parseScript, printScript } from '../plan/script.js'
import { shrinkPlan, sizeOf } from '../plan/shrink.js'

/** Default maximum number of runs for `--shrink`. */
export const DEFAULT_SHRINK_RUNS = 400

/** The parameters other than the seed that determine a run. */
export interface RunKind {
  readonly profile: Profile
  readonly like?: bigint | undefined
  readonly bug?: string | undefined
}

interface ShrinkRequest extends RunKind {
  readonly seed: bigint
  readonly maxRuns: number
  /** Path to write the script to. */
  readonly file: string
  readonly onProgress: (text: string) => void
}

interface ShrinkReport {
  /** Result of the seed's original run. */
  readonly result: SeedResult
  /** The shrunk script, or null if the run passed or its recorded plan doesn't reproduce the failure. */
  readonly script: string | null
  readonly line: string
}

/** Runs the seed and, if it fails, writes the smallest failing script found. */
export async function shrinkSeed(request: ShrinkRequest): Promise<ShrinkReport> {
  const { seed, profile, like, bug, maxRuns, file, onProgress } = request
  const recorder = new PlanRecorder()
  const result = await runSeedGuarded(seed, { profile, like, bug, recorder })
  const { check, violation } = result
  const { plan } = recorder
  if (check === null || plan === null) return { result, script: null, line: 'shrunk=none violations=0' }
  onProgress(`${check} after ${describe(plan)}: ${violation ?? ''}`)
  const shrunk = await shrinkPlan(plan, {
    check,
    maxRuns,
    run: (candidate) => runPlan(candidate, bug),
    onProgress: (smaller, runs) => onProgress(`run ${runs} of ${maxRuns}: ${describe(smaller)}`),
  })
  if (shrunk === null) return { result, script: null, line: 'shrunk=none violations=1' }
  const last = await runPlan(shrunk.plan, bug)
  const more = flagsOf(request)
  const prose = [
    `${check}: ${last.violation ?? violation ?? ''}`,
    `Found by npm run sim -- --seed ${seed}${more}; shrunk in ${shrunk.runs} runs from ${describe(plan)}.`,
  ]
  const script = printScript({ ...shrunk.plan, found: { bug: bug ?? null, check } }, prose)
  writeFileSync(file, script)
  const { faults, calls, settings } = shrunk.plan
  const measures = `voters=${settings.shape.voters} faults=${faults.length} calls=${calls.length} runs=${shrunk.runs}`
  return { result, script, line: `shrunk=${file} ${measures} violations=1` }
}

/** Returns the command-line flags that reproduce this run, each preceded by a space. */
export function flagsOf({ profile, like, bug }: RunKind): string {
  const flags = Object.entries({ profile: profile === 'default' ? undefined : profile, like, bug })
  return flags.map(([name, value]) => (value === undefined ? '' : ` --${name} ${value}`)).join('')
}

/** @throws ScriptError naming the line */
export function readScript(file: string): SimulationPlan {
  return parseScript(readFileSync(file, 'utf8'))
}

/** Runs a plan with the same error handling as a seed. */
export function runPlan(plan: SimulationPlan, bug: string | undefined): Promise<SeedResult> {
  return runSeedGuarded(plan.seed, { bug, plan })
}

function describe(plan: SimulationPlan): string {
  const { voters } = plan.settings.shape
  return `${sizeOf(plan)} steps (${plan.faults.length} faults, ${plan.calls.length} calls), ${voters} voters`
}
