import { describe, expect, it } from 'vitest'
import { TransferHistory } from '../../../../src/testing/checkers/transfer-history.js'

/** Returns a history with one transfer per term, from term 1 on. An `id` of 0 marks an automatic transfer. */
function historyOf(...transfers: [leader: string, id: number, isAccepted: boolean][]): TransferHistory {
  const history = new TransferHistory()
  transfers.forEach(([leader, id, leadershipTransfer], at) => {
    history.onSend(leader, { type: 'timeoutNow', term: at + 1 }, { id })
    const request = { term: at + 2, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer }
    history.onSend('n5', { type: 'requestVote', ...request }, null)
  })
  return history
}

describe('TransferHistory', () => {
  it("TransferHistory counts each leader that requests leadership transfers only once, so that repeated transfers can't excuse repeated leader changes", () => {
    expect(historyOf(['n1', 1, true], ['n2', 1, true], ['n1', 2, true]).requestersFrom(1)).toBe(2)
  })

  it('TransferHistory does not count an automatic or a declined leadership transfer as requested', () => {
    expect(historyOf(['n1', 0, true], ['n2', 1, false]).requestersFrom(1)).toBe(0)
  })

  it('TransferHistory.requestersFrom(term) does not count a leadership transfer whose election was before that term', () => {
    const history = historyOf(['n1', 1, true])
    expect([history.requestersFrom(2), history.requestersFrom(3)]).toEqual([1, 0])
  })
})
