// One register: `read` and `write`. No keys, initially empty.
import type { LinearizabilityModel } from '../model.js'

/** Input of `models.register`. */
export type RegisterInput = { readonly op: 'read' } | { readonly op: 'write'; readonly value: string }

/**
 * A read's output is the value, or null if nothing was written yet; a write's output is ignored. A write of unknown
 * outcome may have happened at any time after its invocation, or not at all; an unknown read is ignored.
 */
export function register(): LinearizabilityModel<unknown, RegisterInput, string | null> {
  const model: LinearizabilityModel<string | undefined, RegisterInput, string | null> = {
    init: () => undefined,
    step(state, input, output) {
      if (input.op === 'write') return input.value
      return output === undefined || output === (state ?? null) ? state : null
    },
    effect: ({ op }) => (op === 'write' ? 'overwrites' : 'none'),
    describe(input, output) {
      const what = input.op === 'write' ? `write ${JSON.stringify(input.value)}` : 'read'
      return `${what} -> ${JSON.stringify(output)}`
    },
  }
  return model
}
