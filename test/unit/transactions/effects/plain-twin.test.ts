// Random programs run as batches of transactions, and on a twin of plain data. Every observation, every result and the
// states must agree: in their values, the order of keys and shared references.
// @module-tag slow
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { joined } from '../../../../src/base/values.js'
import { finish } from '../../../../src/node/application/steps.js'
import { ConcurrentEncoding } from '../../../../src/state-machines/concurrent-encoding.js'
import { encodeTable } from '../../../../src/state-machines/state-table.js'
import { applyEffects } from '../../../../src/transactions/effects/apply-effects.js'
import { Draft } from '../../../../src/transactions/effects/draft.js'
import { reviveError } from '../../../../src/transactions/values/error-text.js'
import { copyValue, decodeValue } from '../../../../src/transactions/values/value-text.js'
import { SEED } from '../../../support/seed.js'
import { cloneGraph, describeGraph } from '../values/graphs.js'
import { RandomProgram, STORED_BAD_VALUE } from './random-program.js'

type Choices = readonly number[]

const choices = fc.noBias(fc.array(fc.nat(5_039), { maxLength: 200, size: 'max' }))
const batches = fc.array(fc.array(choices, { minLength: 1, maxLength: 6 }), { minLength: 1, maxLength: 6 })

function initialState(): object {
  const shared = { n: 1 }
  return {
    map: new Map<unknown, unknown>()
      .set('a', shared)
      .set(1, [1, 2])
      .set(2, { at: new Date(2) }),
    list: [shared, { a: 1 }, 3, [4], 5, new Date(5), 'six', [7, 8, 9]],
    set: new Set([1, 'x']),
    object: { bytes: Uint8Array.of(1, 2), shared },
  }
}

/** Runs one program on the draft and on a clone of the twin. Returns the next twin, and the text of the effects. */
function runOnBoth(draft: Draft, twin: object, program: Choices): { twin: object; text?: string | undefined } {
  let observations: string[] = []
  const outcome = draft.run((view: object) => {
    const onView = new RandomProgram(program, view)
    observations = onView.observations
    return onView.run()
  }, undefined)
  const next = cloneGraph(twin)
  const onTwin = new RandomProgram(program, next)
  let expected: { result?: unknown; error?: { detail: unknown } }
  try {
    expected = { result: onTwin.run() }
  } catch (error) {
    expected = { error: error as { detail: unknown } }
  }
  expect(observations).toEqual(onTwin.observations)
  if (outcome.kind === 'visitedTooMuch') throw new Error(outcome.kind)
  if (outcome.kind === 'threw') {
    const { name, message, fields } = reviveError(JSON.parse(outcome.value))
    expect(name, message).toBe(expected.result === STORED_BAD_VALUE ? 'TypeError' : 'RangeError')
    expect(describeGraph(fields['detail'])).toBe(describeGraph(expected.error?.detail))
    return { twin }
  }
  expect(expected).not.toEqual({ result: STORED_BAD_VALUE })
  expect(expected.error).toBeUndefined()
  expect(describeGraph(decodeValue(outcome.value))).toBe(describeGraph(expected.result))
  if (outcome.effects !== null) draft.accept(outcome.effects)
  return { twin: next, text: outcome.effects?.text }
}

function runBatches(leader: object, programs: readonly (readonly Choices[])[]): void {
  let twin = copyValue(leader)
  for (const batch of programs) {
    // Only `copyValue` reads the leader, because it passes a snapshot's guards unnoticed.
    const before = describeGraph(copyValue(leader))
    // It has another history than the leader, like a member that has restored a snapshot.
    const follower = copyValue(leader)
    const draft = new Draft(leader)
    const texts: string[] = []
    for (const program of batch) {
      const step = runOnBoth(draft, twin, program)
      twin = step.twin
      if (step.text !== undefined) texts.push(step.text)
    }
    expect(describeGraph(copyValue(leader))).toBe(before)
    for (const member of [leader, follower]) {
      for (const text of texts) expect(applyEffects(member, JSON.parse(text.toWellFormed()))).toBe(true)
    }
    expect(describeGraph(follower)).toBe(describeGraph(twin))
    expect(describeGraph(copyValue(leader))).toBe(describeGraph(twin))
  }
}

describe('transactions against a plain twin', () => {
  it('random batches observe, return and store what they do on plain data', async () => {
    const property = fc.property(batches, (programs) => runBatches(initialState(), programs))
    await fc.assert(property, { seed: SEED, numRuns: 300 })
  })

  it('a concurrent snapshot holds the state of its start, whatever the batches change meanwhile', async () => {
    const property = fc.property(batches, (programs) => {
      const state = { one: new Map([['inner', initialState()]]), other: new Map([[1, initialState()]]) }
      const expected = joined(finish(encodeTable(state)))
      // With `onLateUse`, even small Maps are guarded.
      const encoding = new ConcurrentEncoding(state, () => {}, { onLateUse() {} })
      runBatches(state, programs)
      expect(joined(encoding.finish())).toEqual(expected)
    })
    await fc.assert(property, { seed: SEED, numRuns: 100 })
  })
})
