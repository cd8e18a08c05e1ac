// Builds the error for a failed simulation. It contains the full trace, from a second run with the same seed, and the
// smallest failing input, as a `simulate` call to paste into a test. Passing runs incur none of this cost.
import type { Check } from '../checkers/checks.js'
import { shrinkPass } from '../base/shrink-pass.js'
import { literalOf } from '../base/literal.js'
import { SimulationFailure } from './failure.js'
import type { SimulationOptions } from './report.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { TraceBuffer } from '../trace/trace-buffer.js'
import type { TraceWriter } from '../trace/trace-writer.js'

/** Maximum number of runs spent on shrinking. */
const MAX_SHRINK_RUNS = 200

/**
 * Maximum number of events across all shrinking runs, which take a second or two in total. Shrinking must finish well
 * within a test runner's five-second timeout, even on a busy machine, or the failure is never shown. The limit is lower
 * for diverging state machines, whose error message is already specific.
 */
const MAX_SHRINK_EVENTS = { ofStates: 8_000, ofOthers: 30_000 }

const CUT_SHORT = '\nShrinking stopped at its limit, so a smaller call may fail too.'

/** The lengths of the excerpts of a workload that are tried first, in steps. */
const EXCERPT_LENGTHS = [2, 8, 32]

/** The violation found in one run. */
export interface RunViolation {
  readonly violation: string
  readonly check: Check
  readonly cause?: unknown
}

interface RunOutcome {
  readonly found: RunViolation | null
  readonly events: number
}

interface FailedRun<SM extends AnyStateMachine, Query, Answer> {
  readonly first: RunViolation
  /** Number of workload steps whose time had come when the run ended. */
  readonly dueSteps: number
  readonly seed: bigint
  readonly options: SimulationOptions<SM, Query, Answer>
  /** The function that the user called. */
  readonly calledBy: (...given: never[]) => unknown
  /** Runs the simulation again with the same seed and the given options. */
  readonly run: (options: SimulationOptions<SM, Query, Answer>, writer: TraceWriter | null) => Promise<RunOutcome>
}

/** Reruns and shrinks a failed run, and returns its SimulationFailure. */
export async function explainFailure<SM extends AnyStateMachine, Query, Answer>(
  failed: FailedRun<SM, Query, Answer>,
): Promise<SimulationFailure> {
  const { first, seed, options, calledBy, run } = failed
  const trace = new TraceBuffer({ seed, cluster: options.cluster })
  const { found: second } = await run(options, trace.writer)
  const isDecided =
    second !== null && (isDivergenceCheck(first.check) ? isAlike(first, second) : second.violation === first.violation)
  const small =
    isDecided && options.shrink !== false ? await shrink(failed) : { options, found: first, isCutShort: false }
  const { violation, cause } = first
  const script = scriptOf(small.found.violation + (small.isCutShort ? CUT_SHORT : ''), seed, small.options)
  const failure = new SimulationFailure({ violation, cause, seed, trace: trace.text, script, isDecided })
  // Start the stack trace at the user's call, because Node shows the top frame's source for an uncaught error.
  Error.captureStackTrace(failure, calledBy)
  return failure
}

/** Returns whether the check is one that detects diverging state machines. */
export function isDivergenceCheck(check: Check): boolean {
  return check === 'same-results' || check === 'same-states'
}

/** Returns whether two violations are of one kind. Chance decides which of its checks notices a divergence. */
function isAlike(one: RunViolation, other: RunViolation): boolean {
  return one.check === other.check || (isDivergenceCheck(one.check) && isDivergenceCheck(other.check))
}

/**
 * Reproduces the failure with fewer nodes, faults and steps. A single node and short excerpts of the workload come
 * first, because a few runs of the whole would use up the events. Then it removes large chunks and single items, until
 * nothing more can be removed.
 */
async function shrink<SM extends AnyStateMachine, Query, Answer>({
  first,
  dueSteps,
  options,
  run,
}: FailedRun<SM, Query, Answer>): Promise<{
  options: SimulationOptions<SM, Query, Answer>
  found: RunViolation
  isCutShort: boolean
}> {
  const maxEvents = first.check === 'same-states' ? MAX_SHRINK_EVENTS.ofStates : MAX_SHRINK_EVENTS.ofOthers
  let small = options
  let found = first
  let runs = 0
  let events = 0
  let isCutShort = false
  const fails = async (like: SimulationOptions<SM, Query, Answer>): Promise<boolean> => {
    isCutShort = runs >= MAX_SHRINK_RUNS || events >= maxEvents
    if (isCutShort) return false
    runs += 1
    const outcome = await run(like, null)
    events += outcome.events
    if (outcome.found === null || !isAlike(first, outcome.found)) return false
    small = like
    found = outcome.found
    return true
  }
  await fails(onOneNode(options))
  for (const workload of excerptsOf(small.workload ?? [], dueSteps)) if (await fails({ ...small, workload })) break
  const sizeOf = ({ faults, workload }: typeof small): number => (faults?.faults.length ?? 0) + (workload?.length ?? 0)
  for (let divisor = 1, before = -1; !isCutShort && before !== sizeOf(small); divisor *= 2) {
    if (divisor >= sizeOf(small)) before = sizeOf(small)
    const faults = small.faults?.faults ?? []
    await shrinkPass({ items: faults, divisor, failsWith: (kept) => fails({ ...small, faults: { faults: kept } }) })
    const workload = small.workload ?? []
    await shrinkPass({ items: workload, divisor, failsWith: (kept) => fails({ ...small, workload: kept }) })
  }
  return { options: small, found, isCutShort }
}

/** Returns the same workload for one node without faults, which is enough for most bugs of a state machine. */
function onOneNode<SM extends AnyStateMachine, Query, Answer>(
  options: SimulationOptions<SM, Query, Answer>,
): SimulationOptions<SM, Query, Answer> {
  const { cluster, faults, workload = [] } = options
  return {
    ...options,
    cluster: { voters: 1, options: cluster?.options ?? {} },
    liveness: false,
    faults: { faults: faults?.faults.filter(({ type }) => type === 'upgrade' || type === 'wallClock') ?? [] },
    workload: workload.map((step) => ({ ...step, on: 'any' })),
  }
}

/** Returns excerpts from the end of the steps that were due, and from their start if all were. Short ones come first. */
function excerptsOf<Step extends { readonly atMs: number }>(workload: readonly Step[], dueSteps: number): Step[][] {
  const due = workload.toSorted((one, other) => one.atMs - other.atMs).slice(0, dueSteps)
  const lengths = EXCERPT_LENGTHS.filter((length) => 2 * length <= due.length)
  if (due.length === workload.length) return lengths.flatMap((length) => [due.slice(0, length), due.slice(-length)])
  // The first steps didn't fail the first time either.
  return [...lengths.map((length) => due.slice(-length)), due]
}

/** Formats the data options as a `simulate` call. The user supplies the function options. */
function scriptOf<SM extends AnyStateMachine, Query, Answer>(
  violation: string,
  seed: bigint,
  { cluster, liveness, maxEvents, faults, workload }: SimulationOptions<SM, Query, Answer>,
): string {
  const field = (name: string, value: unknown): string[] => {
    return value === undefined ? [] : [`  ${name}: ${literalOf(value)},`]
  }
  const list = (items: readonly unknown[] = []): string => {
    return items.length === 0 ? '[]' : `[\n${items.map((item) => `    ${literalOf(item)},`).join('\n')}\n  ]`
  }
  return [
    ...violation.split('\n').map((line) => `// ${line}`.trimEnd()),
    'await simulate({',
    '  ...yours, // stateMachine, codec, query, invariant, model',
    ...field('seed', seed),
    ...field('cluster', cluster),
    ...field('liveness', liveness),
    ...field('maxEvents', maxEvents),
    `  faults: { faults: ${list(faults?.faults)} },`,
    `  workload: ${list(workload)},`,
    '})',
    '',
  ].join('\n')
}
