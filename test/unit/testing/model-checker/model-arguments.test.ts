import { describe, expect, it } from 'vitest'
import { parseModelArguments } from '../../../tools/src/models/model-arguments.js'
import { DEEP_MODELS, MODELS } from '../../../tools/src/models/models.js'

const namesOf = (...argv: string[]) => parseModelArguments(argv).models.map(({ name }) => name)

describe('parseModelArguments', () => {
  it('the model checker CLI runs the standard models by default, and also the larger models with --deep', () => {
    expect(namesOf()).toEqual(MODELS.map(({ name }) => name))
    expect(namesOf('--deep')).toEqual([...MODELS, ...DEEP_MODELS].map(({ name }) => name))
  })

  it('the model checker CLI runs the models named with --model, including models that otherwise need --deep', () => {
    expect(namesOf('--model', 'one-voter', '--model', 'replication-slow')).toEqual(['one-voter', 'replication-slow'])
  })

  it('the model checker CLI, given --bug, runs the model that can detect that seeded bug, unless --model names another', () => {
    expect(namesOf('--bug', 'commit-old-term')).toEqual(['figure-8'])
    expect(namesOf('--bug', 'commit-old-term', '--model', 'elections')).toEqual(['elections'])
  })

  it.each([
    [['--model', 'none-such'], /unknown --model 'none-such'/],
    [['--bug', 'none-such'], /unknown --bug 'none-such'/],
    [['--deep', '--model', 'elections'], /--deep and --model/],
    [['--seeds', '3'], /--seeds/],
    [['elections'], /elections/],
  ])('parseModelArguments rejects %o', (argv, message) => {
    expect(() => parseModelArguments(argv)).toThrow(message)
  })
})
