// Rejects operations that a model doesn't know. Otherwise a mistyped `op` would be treated as a no-op.
import type { LinearizabilityModel } from './model.js'

/**
 * Wraps a model factory so that its models throw a TypeError for an `op` that isn't in `operations`. The check runs
 * once per operation of a history, when its effect is requested.
 */
export function withKnownOperations<
  Options extends readonly unknown[],
  State,
  Input extends { readonly op: string },
  Output,
>(
  operations: readonly Input['op'][],
  create: (...options: Options) => LinearizabilityModel<State, Input, Output>,
): (...options: Options) => LinearizabilityModel<State, Input, Output> {
  return (...options) => {
    const model = create(...options)
    return {
      ...model,
      effect(input, output) {
        if (operations.includes(input.op)) return model.effect?.(input, output) ?? 'depends'
        throw new TypeError(
          `the operation ${JSON.stringify(input)} is unknown: its op must be ${operations.join(', ')}`,
        )
      },
    }
  }
}
