// The error that a simulation rejects with. When printed, it shows the description first and the call that reproduces
// it last. The long parts are non-enumerable, because hundreds of kilobytes of trace would bury the description.

/** The error thrown when a simulation violates an invariant. */
export class SimulationFailure extends Error {
  /** A description of the violation. */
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
   * The smallest failing input found, as a `simulate` call to paste; otherwise the same as `command`. Not printed with
   * the error.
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
    const smaller = script === command ? '' : '; `script` of this error is the smallest failing call that was found'
    super(`${violation} (replay: ${command}${undecided}${smaller})`, cause === undefined ? undefined : { cause })
    this.name = 'SimulationFailure'
    this.seed = seed
    this.command = command
    for (const [name, value] of Object.entries({ violation, trace, script }))
      Object.defineProperty(this, name, { value, enumerable: false, writable: true, configurable: true })
  }

  /**
   * Limits what test runners such as vitest show next to the message. They would otherwise print non-enumerable
   * properties too.
   */
  toJSON(): object {
    return { seed: String(this.seed), command: this.command }
  }
}
