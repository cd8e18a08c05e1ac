// The record of what other parts read from a state on disk.
import { describe, expect, it } from 'vitest'
import { SiblingReads } from '../../../../src/node/states-on-disk/sibling-reads.js'

describe('SiblingReads', () => {
  it('reads of one key by several commands of one entry are recalled separately', () => {
    const values = [undefined, Uint8Array.of(1), undefined, Uint8Array.of(2)]
    const first = new SiblingReads()
    for (const [at, value] of values.entries()) {
      first.begin(7)
      if (at === 0) first.recordEmpty()
      else first.record('key', value)
    }
    const second = new SiblingReads([{ after: 0, index: 7, reads: first.take(7) }])
    const recalled = [...values, null].map(() => (second.begin(7), second.recall('key')))
    expect(recalled).toEqual([...values.map((value) => ({ value })), null])
  })

  it('an unrecorded read counts as an outside read only while a command is suspended whose commit recorded reads', () => {
    const first = new SiblingReads()
    first.begin(5)
    first.suspend()
    first.end()
    const commits = [
      { after: 0, index: 4 },
      ...[5, 6].map((index) => ({ after: index - 1, index, reads: first.take(index) })),
    ]
    const second = new SiblingReads(commits)
    const answers = [4, 5, 6].map((index) => {
      second.begin(index)
      const before = second.isOutsideRead
      second.suspend()
      const after = second.isOutsideRead
      second.end()
      return [before, after]
    })
    expect(answers).toEqual([
      [false, false],
      [false, true],
      [false, false],
    ])
  })

  it('a read by a command that is still running is left for the commit that covers the command', () => {
    const reads = new SiblingReads()
    reads.begin(8)
    reads.record('key', undefined)
    expect([reads.take(7), reads.take(8), reads.take(9)]).toEqual([undefined, expect.any(Uint8Array), undefined])
  })
})
