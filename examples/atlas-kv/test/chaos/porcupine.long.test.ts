// Tests the Go models on small histories whose verdicts follow from the semantics of the operations. Skipped without
// Go.
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { writeHistory } from '../../../../test/tools/src/sim/history-file.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import type { ChaosInput, ChaosOutput } from './src/checker/operations.js'
import { buildPorcupine, ourDecision } from './src/cross-check/both-checkers.js'
import type { Calls } from './src/cross-check/mutations.js'

type Step = readonly [input: ChaosInput, told: ChaosOutput | typeof UNKNOWN | typeof REJECTED]
const UNKNOWN = Symbol()
const REJECTED = Symbol()

/**
 * Builds a sequential history. Calls are a millionth of a millisecond apart, so a checker that rounds times would treat
 * them as concurrent.
 */
function inTurn(steps: readonly Step[]): Calls {
  return steps.map(([input, told], at) => {
    const call = { client: at, input, invokedMs: 2e-6 * at, returnedMs: 2e-6 * at + 1e-6 }
    if (told === UNKNOWN) return { ...call, outcome: 'unknown', returnedMs: Number.POSITIVE_INFINITY }
    return told === REJECTED ? { ...call, outcome: 'rejected' } : { ...call, outcome: 'ok', output: told }
  })
}

const key = 'k'
const get = { op: 'get', key } as const
const set = { op: 'set', key, value: 'a' } as const
const one = { op: 'add', key, by: 1 } as const
const claim = { op: 'cas', key, from: null, to: 'b' } as const
const both = { op: 'transaction', group: 'g', expects: { k: null }, steps: [set, { ...one, key: 'n' }] } as const
const look = { ...both, expects: {}, steps: [get, { ...get, key: 'n' }] } as const
const script = { ...both, script: 'EVAL' } as const

// biome-ignore format: a history a line
const CASES: readonly (readonly [verdict: string, name: string, ...Step[]])[] = [
  ['illegal', 'a stale read', [set, 'OK'], [get, null]],
  ['ok', 'an unknown write that takes effect late', [set, UNKNOWN], [get, null], [get, 'a']],
  ['ok', 'an unknown write that never takes effect', [set, UNKNOWN], [claim, true], [get, 'b']],
  ['illegal', 'an unknown write seen before its invocation', [get, 'a'], [set, UNKNOWN]],
  ['illegal', 'an unknown write applied twice', [set, UNKNOWN], [{ op: 'del', key }, 1], [get, 'a']],
  ['illegal', 'a rejected write that is seen', [set, REJECTED], [get, 'a']],
  ['illegal', 'an unknown cas that cannot have matched', [set, true], [claim, UNKNOWN], [get, 'b']],
  ['illegal', 'a del that reports a key that never existed', [{ op: 'del', key }, 1]],
  ['ok', 'an add to a non-numeric value', [set, 'OK'], [one, null], [get, 'a']],
  ['ok', 'unknown adds that take effect one by one', [one, UNKNOWN], [one, UNKNOWN], [get, '1'], [one, 3]],
  ['illegal', 'an unknown add applied twice', [one, UNKNOWN], [get, 1], [one, 3]],
  ['illegal', 'an unknown add seen before its invocation', [get, 1], [one, UNKNOWN]],
  ['illegal', 'a counter that goes backwards', [one, UNKNOWN], [get, 1], [get, null]],
  ['ok', 'an unknown transaction', [both, UNKNOWN], [look, [null, null]], [look, ['a', '1']], [both, null]],
  ['illegal', 'a half-applied transaction', [both, UNKNOWN], [look, ['a', null]]],
  ['illegal', 'a transaction that ignores its condition', [both, ['OK', 1]], [both, ['OK', 2]]],
  ['illegal', 'a transaction aborted without a conflict', [both, null]],
  ['ok', 'a script whose condition fails the second time', [script, ['OK', 1]], [script, null]],
  ['illegal', 'a script that runs twice', [{ ...script, expects: {} }, UNKNOWN], [look, ['a', '2']]],
]

describe.runIf(has('go'))('Porcupine', () => {
  let directory: string
  let porcupine: ReturnType<typeof buildPorcupine>
  beforeAll(() => {
    directory = tempDirectory('helios-porcupine-')
    porcupine = buildPorcupine(directory)
  })

  function verdictOf(history: Calls): string {
    const file = join(directory, 'history.ndjson')
    writeHistory(file, history)
    return porcupine(file).verdict
  }

  for (const [verdict, name, ...steps] of CASES) {
    test(`the Porcupine linearizability checker and our own checker both return '${verdict}' for ${name}`, () => {
      expect([verdictOf(inTurn(steps)), ourDecision(inTurn(steps)).verdict]).toEqual([verdict, verdict])
    })
  }

  test('the Porcupine checker throws on an operation type that its key-value model does not define', () => {
    expect(() => verdictOf(inTurn([[{ op: 'append', key } as never, null]]))).toThrow(/operation 1: op is "append"/)
  })
})
