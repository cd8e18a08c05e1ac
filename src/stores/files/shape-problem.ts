// Checks the log metadata that the disk stores read back.
import type { TermRun } from '../../core/log-trail.js'
import type { LogShape } from '../log-shape.js'

/** Validates a shape that was read from disk. Returns a description of the problem, or null (H84). */
export function shapeProblem(shape: LogShape): string | null {
  const { baseIndex, baseTerm, lastIndex, runs, configurations } = shape
  if (lastIndex < baseIndex) return `the log ends at ${lastIndex}, before its base ${baseIndex}`
  if (lastIndex === baseIndex && runs.length > 0) return `the log is empty but has ${runs.length} term runs`
  if (lastIndex > baseIndex && runs[0]?.first !== baseIndex + 1) {
    return `the first term run begins at ${runs[0]?.first ?? 'no index'}, the log at ${baseIndex + 1}`
  }
  let previous: TermRun = { first: baseIndex, term: baseTerm }
  for (const [i, run] of runs.entries()) {
    const rises = i === 0 ? run.term >= previous.term && run.term > 0 : run.term > previous.term
    if (run.first <= previous.first || run.first > lastIndex || !rises) {
      return `the run of term ${run.term} from ${run.first} doesn't follow term ${previous.term} at ${previous.first} in a log that ends at ${lastIndex}`
    }
    previous = run
  }
  const outside = configurations.find((at) => at <= baseIndex || at > lastIndex)
  return outside === undefined
    ? null
    : `a configuration is recorded at ${outside}, outside of ${baseIndex + 1}..${lastIndex}`
}
