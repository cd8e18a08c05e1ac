// A long command as a generator, so that its caller can let the event loop run between steps. The result doesn't depend
// on where it pauses, because no other command is applied meanwhile.

export type Steps<Result> = Generator<void, Result, void>

/** Runs all steps without a pause. */
export function finish<Result>(steps: Steps<Result>): Result {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value
}
