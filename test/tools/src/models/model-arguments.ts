// Parses the command line of `npm run modelcheck`, with a one-line error for invalid input.
import { oneOf } from '../../../../dist/base/option-checks.js'
import { parseOptions, UsageError } from '../base/command-line.js'
import { guardNamed, removedGuardNames } from '../../../../dist/testing/model-checker/removed-guards.js'
import type { Model } from '../../../../dist/testing/model-checker/model.js'
import { DEEP_MODELS, findModel, MODELS } from './models.js'

interface ModelArguments {
  readonly models: readonly Model[]
  /** Name of the safety guard to disable. */
  readonly bug: string | undefined
  readonly wantsHelp: boolean
}

const ALL_NAMES: readonly string[] = [...MODELS, ...DEEP_MODELS].map(({ name }) => name)

export const MODEL_USAGE: string = `usage: npm run modelcheck -- [--deep] [--model NAME]... [--bug NAME]
  --deep         the larger models too
  --model NAME   only this one; may be given more than once: ${ALL_NAMES.join(', ')}
  --bug NAME     with this guard removed, in the model that finds it unless --model is given:
                 ${removedGuardNames().join(', ')}`

/** @throws UsageError naming the invalid argument and its value */
export function parseModelArguments(argv: readonly string[]): ModelArguments {
  const { deep = false, model: names = [], bug, help: wantsHelp = false } = parse(argv)
  const guard = bug === undefined ? null : guardNamed(bug)
  if (bug !== undefined && guard === null) {
    throw new UsageError(`unknown --bug '${bug}': use ${oneOf(removedGuardNames())}`)
  }
  if (deep && names.length > 0) throw new UsageError('--deep and --model exclude each other')
  const known = guard?.model ?? null
  const wanted = names.length === 0 && known !== null && !deep ? [known] : names
  if (wanted.length > 0) return { models: wanted.map(modelNamed), bug, wantsHelp }
  return { models: deep ? [...MODELS, ...DEEP_MODELS] : MODELS, bug, wantsHelp }
}

function modelNamed(name: string): Model {
  const model = findModel(name)
  if (model === undefined) throw new UsageError(`unknown --model '${name}': use ${oneOf(ALL_NAMES)}`)
  return model
}

function parse(argv: readonly string[]) {
  const flag = { type: 'boolean' } as const
  const text = { type: 'string' } as const
  return parseOptions(argv, { deep: flag, model: { ...text, multiple: true }, bug: text, help: flag })
}
