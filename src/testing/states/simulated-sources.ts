// What a transaction gets from the clock and from the sources of randomness while the test tools run it, so that a seed
// repeats the run. The impurity detector installs these replacements.
import type { SimulationRandom } from '../base/prng.js'

export interface SimulatedSources {
  /** The wall time, in ms since 1970. */
  readonly nowMs: number
  readonly random: SimulationRandom
}

/**
 * Turns the result of a real source into the simulated one. The real one has checked the arguments, and any result that
 * can't be simulated stays as it is.
 */
export type Simulate = (sources: SimulatedSources, result: unknown, args: readonly unknown[]) => unknown

/** A longer array is likely a library's pool. That outlives the run, so a seed would make it repeat ids in the next. */
const MAX_SEEDED_BYTES = 64

export const simulatedTime: Simulate = ({ nowMs }) => nowMs

export const simulatedFraction: Simulate = ({ random }) => random.next()

export const simulatedUuid: Simulate = ({ random }) =>
  'xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx'.replaceAll(/[xy]/g, (digit) =>
    random.integer(digit === 'y' ? 8 : 0, digit === 'y' ? 11 : 15).toString(16),
  )

export const simulatedBytes: Simulate = ({ random }, result, args) => {
  // Further arguments select a range, outside of which nothing may change.
  if (args.length > 1 || !ArrayBuffer.isView(result) || result.byteLength > MAX_SEEDED_BYTES) return result
  const bytes = new Uint8Array(result.buffer, result.byteOffset, result.byteLength)
  for (let at = 0; at < bytes.length; at++) bytes[at] = random.integer(0, 255)
  return result
}

export const simulatedInteger: Simulate = ({ random }, result, args) => {
  // With a callback, there is no result.
  if (typeof result !== 'number') return result
  const [min, limit] = (args[1] === undefined ? [0, args[0]] : args) as readonly [number, number]
  const fraction = random.next() + random.integer(0, 0xffff) / 2 ** 48
  return min + Math.floor(fraction * (limit - min))
}
