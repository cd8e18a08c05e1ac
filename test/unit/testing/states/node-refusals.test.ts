// The harness fails a state machine that a node would refuse.
// @module-tag slow
import * as fc from 'fast-check'
import { combine, createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'
import { caseOutcome, proposals, simulationOutcome } from './harness.js'

const validating = () => createStateMachine({ initialState: {}, beforePropose: Boolean, apply: () => null })

/** Its snapshot is one byte of state, followed by padding, and its `restore` stops after `readBytes`. */
class Padded {
  count = 0
  readonly #readBytes: number
  constructor(readBytes: number) {
    this.#readBytes = readBytes
  }
  apply = () => (this.count = (this.count + 1) % 256)
  snapshot = () => Uint8Array.of(this.count, 0, 0, 0)
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const bytes: number[] = []
    for await (const chunk of chunks) if (bytes.push(...chunk) >= this.#readBytes) break
    this.count = bytes[0] ?? 0
  }
}

it.each([
  ['alone', validating, { by: 1 }],
  ['in a part', () => combine({ only: validating() }), { part: 'only', command: { by: 1 } }],
])('testStateMachine and simulate fail a beforePropose that returns a verdict %s', async (_, create, command) => {
  const options = { command: fc.constant(command) }
  expect(await caseOutcome('all nodes hold the same state', create, options)).toContain('into a boolean')
  expect(await simulationOutcome(create, { workload: proposals(command) })).toContain('into a boolean')
})

it('testStateMachine and simulate fail a restore that leaves padding unread', async () => {
  const create = () => new Padded(1)
  expect(await caseOutcome('restore accepts chunks of any size', create)).toMatch(/read only \d of its 4 bytes/)
  expect(await simulationOutcome(create)).toMatch(/read only \d of its 4 bytes/)
})

it('testStateMachine and simulate pass a restore that stops at the last byte', async () => {
  const create = () => new Padded(4)
  for (const name of ['restore accepts chunks of any size', 'a restore whose stream fails midway']) {
    expect(await caseOutcome(name, create, { numRuns: 100 })).toBe('passed')
  }
  expect(await simulationOutcome(create)).toBe('passed')
})
