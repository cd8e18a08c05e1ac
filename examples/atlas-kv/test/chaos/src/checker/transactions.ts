// Sequential specification for transactions: each key group is one object, and each step follows the single-key model.
import { type KvInput, type LinearizabilityModel, models } from '../../../../../../dist/testing/index.js'
import type { ChaosInput, ChaosOutput, TransactionInput } from './operations.js'

/** The values of a group. Keys that don't exist are left out. */
type Values = Readonly<Record<string, string>>

const SINGLE = models.kv()

/** Returns the linearizability model for transactions. It treats any other operation as illegal. */
export function transactionModel(): LinearizabilityModel<unknown, ChaosInput, ChaosOutput> {
  const model: LinearizabilityModel<Values, ChaosInput, ChaosOutput> = {
    init: () => ({}),
    key: (input) => (input.op === 'transaction' ? input.group : input.key),
    step(values, input, output) {
      if (input.op !== 'transaction') return null
      const isExpected = Object.entries(input.expects).every(([key, value]) => (values[key] ?? null) === value)
      if (output === null) return isExpected ? null : values
      if (!isExpected) return output === undefined ? values : null
      return afterSteps(values, input, output)
    },
    effect(input, output) {
      return output === null || (input.op === 'transaction' && input.steps.every(({ op }) => op === 'get'))
        ? 'none'
        : 'depends'
    },
    describe: (input, output) => `${input.op === 'transaction' ? textOf(input) : ''} -> ${JSON.stringify(output)}`,
  }
  return model as LinearizabilityModel<unknown, ChaosInput, ChaosOutput>
}

function afterSteps(before: Values, { steps }: TransactionInput, output: ChaosOutput | undefined): Values | null {
  if (output !== undefined && !(Array.isArray(output) && output.length === steps.length)) return null
  const values: Record<string, string> = { ...before }
  for (const [at, step] of steps.entries()) {
    const { key } = step
    const next = SINGLE.step(values[key], step, output === undefined ? undefined : (output as never[])[at])
    if (next === null) return null
    if (next === undefined) delete values[key]
    else values[key] = next as string
  }
  return values
}

function textOf({ expects, steps, script }: TransactionInput): string {
  const conditions = Object.entries(expects).map(([key, value]) => `${key} is ${JSON.stringify(value)}`)
  const condition = conditions.length === 0 ? '' : `if ${conditions.join(' and ')}: `
  return `${script === undefined ? '' : `${script} `}${condition}${steps.map(stepText).join(', ')}`
}

function stepText(step: KvInput): string {
  const detail = step.op === 'set' ? ` ${JSON.stringify(step.value)}` : step.op === 'add' ? ` ${step.by}` : ''
  return `${step.op} ${step.key}${detail}`
}
