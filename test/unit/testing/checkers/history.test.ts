import { describe, expect, it } from 'vitest'
import { History } from '../../../../src/testing/checkers/history.js'
import { Invariants } from '../../../../src/testing/checkers/invariants.js'
import { Timeline } from '../../../../src/testing/world/timeline.js'

describe('History', () => {
  it('the history records for each call with two encodings the one that its node submits', () => {
    const history = new History(new Invariants(new Timeline(), new Map()))
    // Each number stands for one encoded command.
    const bytes = (...values: number[]) => values.map((value) => Uint8Array.of(value))
    // Node a has two calls of one command each. The first may be encoded as 1 or 2, and the second as 2 or 4.
    const records = [bytes(1, 2), bytes(2, 4)].map((prepared) => {
      const start = { client: 0, node: 'a', incarnation: 1, input: null, commands: bytes(0), isRead: false }
      const record = history.begin(start, 0)
      history.prepared(record, prepared)
      return record
    })
    // What another node submits decides nothing.
    history.submitted('b', bytes(2, 4))
    // After an unrelated command, node a submits 1 for its first call and 2 for its second.
    history.submitted('a', bytes(9, 1, 2))
    expect(records.map(({ commands }) => commands)).toEqual([bytes(1), bytes(2)])
  })
})
