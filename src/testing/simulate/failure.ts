// The error that a simulation rejects with. Its message holds the description and the smallest call that reproduces
// it. The long parts are non-enumerable, because hundreds of kilobytes of trace would bury the description.

/** Limits on how much of `script` the message shows. */
const MAX_SHOWN = { lineCount: 40, lineLength: 400 }

/** The error thrown when a simulation violates an invariant. */
export class SimulationFailure extends Error {
  /**
   * What went wrong. A bug in your state machine usually shows as results or states that differ between nodes, a failed
   * `invariant`, or a history that isn't linearizable. Most other violations concern the library itself.
   */
  declare readonly violation: string
  /** The seed that reproduces the run. */
  readonly seed: bigint
  /**
   * Trace of a second run with the same seed, as NDJSON for `replay`, limited to the first 100,000 lines. Not printed
   * with the error.
   */
  declare readonly trace: string
  /** The call that reproduces the failure. */
  readonly command: string
  /**
   * The smallest failing input found, as a `simulate` call to paste; otherwise the same as `command`. The message
   * shows up to 40 of its lines.
   */
  declare readonly script: string

  /**
   * @param failure.command - the call that reproduces the failure; by default, a `simulate` call with the seed
   * @param failure.isDecided - false if a second run of the same seed ended differently
   */
  constructor(failure: {
    violation: string
    seed: bigint
    trace: string
    command?: string | undefined
    script?: string | undefined
    isDecided?: boolean | undefined
    cause?: unknown
  }) {
    const { violation, seed, trace, isDecided = true, cause } = failure
    const { command = `simulate({ …the same options, seed: ${seed}n })` } = failure
    const { script = command } = failure
    const undecided = isDecided
      ? ''
      : '; a second run of this seed ended differently, so something other than the seed has an effect'
    const smaller = script === command ? '' : `\nThe smallest failing call found:\n${excerptOf(script)}`
    super(`${violation} (replay: ${command}${undecided})${smaller}`, cause === undefined ? undefined : { cause })
    this.name = 'SimulationFailure'
    this.seed = seed
    this.command = command
    for (const [name, value] of Object.entries({ violation, trace, script })) {
      Object.defineProperty(this, name, { value, enumerable: false, writable: true, configurable: true })
    }
  }

  /**
   * Limits what test runners such as vitest show next to the message. They would otherwise print non-enumerable
   * properties too.
   */
  toJSON(): object {
    return { seed: String(this.seed), command: this.command }
  }
}

/** Returns the first and the last lines of a long script, because it ends with the step that fails. */
function excerptOf(script: string): string {
  const { lineCount, lineLength } = MAX_SHOWN
  const lines = script
    .trimEnd()
    .split('\n')
    .map((line) => (line.length > lineLength ? `${line.slice(0, lineLength)}…` : line))
  const cutCount = lines.length - lineCount
  if (cutCount > 0) lines.splice(lineCount / 2, cutCount, `    // … ${cutCount} more lines in \`script\` of this error`)
  return lines.join('\n')
}
