// The level profile's check of linearizability, on histories whose writes are too many to try in every order.
import { describe, expect, it } from 'vitest'
import { checkLinearizability } from '../../src/testing/linearizability/check.js'
import type { Operation } from '../../src/testing/linearizability/operation.js'
import {
  type Contents,
  type Input,
  logOrderModel,
  type Output,
  signatureOf,
  withWrites,
  type Write,
} from '../tools/src/level-profile/level-model.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

const database = 'shop'
const WRITE_COUNT = 40

function call(input: Input, output: Output, invokedMs: number, returnedMs: number): Operation<Input, Output> {
  return { client: 0, input, output, outcome: 'ok', invokedMs, returnedMs }
}

/**
 * Returns the linearizability verdict for concurrent writes, logged in the reverse order of their calls, followed by a
 * read of `readValue`.
 */
function verdictOf(readValue: string): string {
  const writes = Array.from({ length: WRITE_COUNT }, (_, at): Write => {
    return {
      type: 'write',
      database,
      conditions: [],
      writes: [
        ['last', `${at}`],
        [`key ${at}`, `${at}`],
      ],
    }
  })
  let contents: Contents = {}
  const steps = writes.toReversed().map((write) => {
    contents = withWrites(contents, write.writes)
    return { signature: signatureOf(write), contents }
  })
  const history = [
    ...writes.map((write, at) => call(write, true, at, 100 + at)),
    call({ type: 'read', database, keys: ['last'] }, [['last', readValue]], 200, 201),
  ]
  return checkLinearizability(logOrderModel(new Map([[database, steps]])), history).verdict
}

describe("the level profile's check of linearizability", () => {
  it('the linearizability check of the level profile accepts a read of the last of many concurrent writes, and rejects a stale read', () => {
    expect(verdictOf('0')).toBe('ok')
    expect(verdictOf('1')).toBe('illegal')
  })

  it.each([1000028947n, 1000029137n])(
    'the linearizability check of the level profile accepts over a dozen concurrent writes within its time limit (seed %s)',
    async (seed) => {
      expect((await runSeed(seed, { profile: 'level' })).violation).toBeNull()
    },
  )
})
