// Formats a failure window as readable lines: client, times, operation and output.
import { inspect } from 'node:util'
import type { Operation } from './operation.js'
import { outputOf } from './effects.js'
import type { LinearizabilityModel } from './model.js'

/** Maximum number of operations printed. If there are more, the last ones are shown. */
const MAX_LINES = 60

interface IllegalWindow<Input, Output> {
  readonly key: string
  /** The operations of the window, sorted by invocation time. */
  readonly window: readonly Operation<Input, Output>[]
  /** The earliest-returning operation that no ordering can explain. */
  readonly culprit: Operation<Input, Output>
  /** Number of completed operations on the key. */
  readonly total: number
}

/**
 * Returns a summary line, followed by one line per operation: client, invocation and return times, operation and
 * output.
 */
export function failureText<State, Input, Output>(
  model: LinearizabilityModel<State, Input, Output>,
  { key, window, culprit, total }: IllegalWindow<Input, Output>,
): string {
  const name = key === '' ? 'the history' : `key ${JSON.stringify(key)}`
  const which = `${window.length} of ${total} answered operations`
  const lines = [`${name} is not linearizable: no order of these (${which}) explains their answers`]
  const shown = window.slice(-MAX_LINES)
  if (shown.length < window.length) lines.push(`  (${window.length - shown.length} earlier operations are left out)`)
  const clientWidth = Math.max(...shown.map(({ client }) => String(client).length))
  const timeWidth = Math.max(...shown.map((operation) => timeOf(operation).length))
  for (const operation of shown) {
    const { client, input } = operation
    const who = String(client).padStart(clientWidth)
    const mark = operation === culprit ? '   <- the first answer that no order explains' : ''
    const what = model.describe?.(input, outputOf(operation)) ?? described(input, outputOf(operation))
    lines.push(`  client ${who}  ${timeOf(operation).padEnd(timeWidth)} ms  ${what}${mark}`)
  }
  return lines.join('\n')
}

function timeOf({ invokedMs, returnedMs }: Operation<unknown, unknown>): string {
  return `${invokedMs}-${returnedMs}`
}

function described(input: unknown, output: unknown): string {
  const compact = { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 4 }
  return `${inspect(input, compact)} -> ${inspect(output, compact)}`
}
