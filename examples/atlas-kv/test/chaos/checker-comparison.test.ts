// Tests the parts of `npm run linearizability:compare` that don't need Go: injecting faults into histories, and
// counting verdicts.
import { expect, test } from 'vitest'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { correctHistory } from '../../../../test/tools/src/linearizability/bench-history.js'
import { type Decision, ourDecision } from './src/cross-check/both-checkers.js'
import { type Calls, MUTATIONS, mutateHistory, SCRIPT_MUTATION } from './src/cross-check/mutations.js'
import { Comparison } from './src/cross-check/comparison.js'

test.each(MUTATIONS.filter(({ isIllegal }) => isIllegal))(
  "the linearizability checker accepts a correct operation history, and rejects that history once the anomaly '$name' is injected",
  { tags: 'slow' },
  (change) => {
    for (let seed = 1n; seed <= 10n; seed++) {
      const random = new SimulationRandom(seed)
      const good = correctHistory(random, { operationCount: 80, keyCount: 2, clientCount: 4, unknownRatio: 0.03 })
      const bad = mutateHistory(good, change, random) ?? []
      expect(bad.filter((call, at) => call !== good[at])).toHaveLength(1)
      expect([ourDecision(good).verdict, ourDecision(bad).verdict], `seed ${seed}`).toEqual(['ok', 'illegal'])
    }
  },
)

test("the linearizability checker rejects a history in which one Lua script's write is lost", () => {
  const input = {
    op: 'transaction',
    group: 'g',
    expects: {},
    steps: [{ op: 'add', key: 'n', by: 1 }],
    script: 'EVAL',
  } as const
  const good: Calls = [1, 2, 3].map((n) => ({
    client: 1,
    input,
    invokedMs: n,
    returnedMs: n + 0.5,
    outcome: 'ok',
    output: [n],
  }))
  const bad = mutateHistory(good, SCRIPT_MUTATION, new SimulationRandom(1n)) ?? good
  expect([ourDecision(good).verdict, ourDecision(bad).verdict]).toEqual(['ok', 'illegal'])
})

test.each([
  ['illegal', 'illegal', 'illegal', true, 'agreed=1 disagreed=0 undecided=0 wrong=0'],
  ['ok', 'illegal', null, false, 'agreed=0 disagreed=1 undecided=0 wrong=0'],
  ['ok', 'ok', 'illegal', false, 'agreed=1 disagreed=0 undecided=0 wrong=1'],
  ['undecided', 'undecided', 'ok', false, 'agreed=0 disagreed=0 undecided=1 wrong=0'],
] as const)(
  'comparing two linearizability checkers: if ours returns %s, Porcupine returns %s and the expected verdict is %s, hasPassed is %s',
  (ours, porcupine, expected, holds, counts) => {
    const comparison = new Comparison()
    const decision = (verdict: Decision['verdict']): Decision => ({ verdict, ms: 1 })
    const decisions = { ours: decision(ours), porcupine: decision(porcupine) }
    expect(comparison.add({ origin: '', kind: '', history: [], expected }, decisions)).toBe(holds)
    expect(comparison.hasPassed).toBe(holds)
    expect(comparison.report).toContain(counts)
  },
)
