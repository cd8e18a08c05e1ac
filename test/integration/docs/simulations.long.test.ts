// The slow documentation samples: simulations, and property tests of a state machine.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { copyOfExamples } from './guide-examples.js'
import { cleanUp, root, run, samplesOf } from './samples.js'

afterEach(cleanUp)

describe('documentation samples', () => {
  it('the simulator sample passes, and fails once its apply is made nondeterministic', async () => {
    const directory = samplesOf('docs/how-to/test-your-state-machine.md', samplesOf('docs/tutorial/first-cluster.md'))
    const good = await run(directory, ['stock-simulation.mjs'])
    expect([good.code, good.printed.split('\n').length]).toEqual([0, 21])
    const sample = readFileSync(join(directory, 'stock.mjs'), 'utf8')
    const changed = sample.replace('return { ok: true, count }', 'return { ok: true, count, id: Math.random() }')
    writeFileSync(join(directory, 'stock.mjs'), changed)
    const bad = await run(directory, ['stock-simulation.mjs'])
    expect(bad.code).toBe(1)
    expect(bad.printed).toMatch(
      /SimulationFailure: `apply` reads random numbers \(Math.random\).* the state machines differ/,
    )
  }, 360_000)

  it('the sample that tests transactions passes, and fails once the till can be overdrawn', async () => {
    const directory = samplesOf('docs/how-to/test-your-state-machine.md')
    expect((await run(directory, ['--test', 'till.test.mjs'])).code).toBe(0)
    const file = join(directory, 'till.test.mjs')
    writeFileSync(file, readFileSync(file, 'utf8').replace('cents > state.cents', 'state.cents === 0'))
    const bad = await run(directory, ['--test', 'till.test.mjs'])
    expect([bad.code, bad.printed]).toEqual([1, expect.stringMatching(/the invariant does not hold.*the till holds -/)])
  }, 360_000)

  it('the code samples in the guide to testing a state machine pass, and a broken state machine produces the failure message shown in the guide', async () => {
    const page = 'docs/how-to/test-your-state-machine.md'
    const directory = samplesOf(page, samplesOf('docs/tutorial/first-cluster.md'))
    const suite = await run(directory, ['--test', 'stock.test.mjs'])
    expect(suite.printed).toMatch(/^# fail 0$/m)
    expect([suite.code, Number(/^# pass (\d+)$/m.exec(suite.printed)?.[1])]).toEqual([0, 39])
    const examples = copyOfExamples('testing')
    expect(codeOf(join(examples, 'stock.mjs'))).toBe(codeOf(join(directory, 'stock.mjs')))
    for (const file of ['faults.mjs', 'model.mjs'].map((name) => join(examples, name))) {
      writeFileSync(file, readFileSync(file, 'utf8').replace('numRuns:', 'seed: 1, numRuns:'))
    }
    expect((await run(examples, ['faults.mjs'])).printed).toBe('the stock survives\n')
    expect((await run(examples, ['model.mjs'])).printed).toBe('the stock is what the model says\n')
    expect((await run(examples, ['by-hand.mjs'])).printed).toBe('true { ok: false, count: 5 }\n')
    writeFileSync(join(directory, 'stock.mjs'), LAZY_STOCK)
    const once = readFileSync(join(directory, 'stock.test.mjs'), 'utf8')
      .replace("import test from 'node:test'\n", '')
      .replace('testStateMachine(createStock, { command, invariant }, test)', 'ONCE')
    const body =
      'await testStateMachine(createStock, { command, seed: 1 }).catch(({ message }) => console.log(message))'
    writeFileSync(join(directory, 'once.mjs'), once.replace('ONCE', body))
    const [, failure] = /```text\n(StateMachine: [^]*?)```/.exec(readFileSync(join(root, page), 'utf8')) ?? []
    expect((await run(directory, ['once.mjs'])).printed).toBe(failure)
  }, 360_000)
})

/** Returns a file's text without its opening comment. */
function codeOf(file: string): string {
  return readFileSync(file, 'utf8').replace(/^(\/\/.*\n)+/, '')
}

/** A faulty state machine, whose snapshot reads the items while later commands change them. */
const LAZY_STOCK = `
import { text } from 'node:stream/consumers'

export const createStock = () => ({
  concurrentSnapshots: true,
  items: new Map(),
  apply({ item, by }) {
    this.items.set(item, (this.items.get(item) ?? 0) + by)
  },
  async *snapshot() {
    for (const pair of this.items) yield new TextEncoder().encode(JSON.stringify(pair) + ' ')
  },
  async restore(chunks) {
    this.items = new Map(JSON.parse('[' + (await text(chunks)).trim().replaceAll('] [', '],[') + ']'))
  },
})
`
