// The invariant that every quorum can elect a leader: a search of the real core, and broken cores that it must report.
import { describe, expect, it } from 'vitest'
import { RULES } from '../../../../src/core/rules.js'
import type { CoreState } from '../../../../src/core/state.js'
import type { Model } from '../../../../src/testing/model-checker/model.js'
import type { RemovedGuard } from '../../../../src/testing/model-checker/removed-guards.js'
import { Search } from '../../../../src/testing/model-checker/search.js'
import { findModel } from '../../../tools/src/models/models.js'
import { searchModel } from '../../../tools/src/models/search-model.js'
import { SMALL } from './support.js'

const LED: Model = { ...SMALL, start: { type: 'led' }, resends: false, sendsEagerly: true }
const BUG = { description: 'a liveness bug is seeded', model: null, breaks: null }

const REFUSES_EQUAL_LOG: RemovedGuard = {
  ...BUG,
  rules: { isUpToDate: (last, log) => RULES.isUpToDate(last, log) && last.lastLogIndex !== log.lastIndex },
}

describe('stuck states', () => {
  it.each<[name: string, model: Model]>([
    ['an election interrupts a promotion', { ...findModel('promotion')!, crashes: 0 }],
    [
      'a crash loses the commit index or the unpersisted entry of a change of voters',
      { ...LED, changes: [[1, 2]], maxChanges: 1, crashes: 1, disks: 'slow' },
    ],
    ['a crash interrupts the bootstrap', findModel('founding')!],
    ['voters have promised a lease', { ...LED, leases: 1, heartbeats: 'any' }],
    ['a follower installs a snapshot', { ...findModel('snapshot')!, maxEntries: 0 }],
  ])('every quorum can elect a leader in all states of a model in which %s', { tags: 'slow' }, (_name, model) => {
    const { complete, violation } = searchModel(model)
    expect(violation?.script).toBeUndefined()
    expect(complete).toBe(true)
  })

  it('the model checker names the stuck quorum if voters refuse a log that equals their own', () => {
    const { violation } = searchModel(SMALL, { guard: REFUSES_EQUAL_LOG })
    expect(violation?.script).toContain('violated: every quorum can elect a leader: {a b} is a quorum')
  })

  it('the model checker finds a stuck state that only arises once a crash has erased all knowledge of a commit', () => {
    // Node a commits the removal of b alone. By the nodes' own commit indexes, {a} is no quorum after its crash.
    const model: Model = { ...LED, voters: 2, changes: [[0]], maxChanges: 1 }
    const guard: RemovedGuard = {
      ...BUG,
      rules: { holdsKnownCommit: ({ lastLogIndex }, known) => known.index > 0 || lastLogIndex < 2 },
    }
    expect(searchModel(model, { guard }).complete).toBe(true)
    const { violation } = searchModel({ ...model, crashes: 1 }, { guard })
    expect(violation?.script).toMatch(/a crashes.*\n.*\nviolated: every quorum can elect a leader: \{a\} is a quorum/)
  })

  it.each<Partial<Model>>([{ wipes: true, crashes: 1 }, { oldDisks: [1] }])(
    'the model checker reports no stuck state in a model whose disks lose data: %o',
    (bounds) => {
      expect(searchModel({ ...SMALL, ...bounds }, { guard: REFUSES_EQUAL_LOG }).complete).toBe(true)
    },
  )

  it('the search that modelCheck runs reports no stuck state', () => {
    expect(new Search(SMALL, { guard: REFUSES_EQUAL_LOG }).run().complete).toBe(true)
  })

  it.each([
    ['any', true],
    ['lost', false],
  ] as const)('a model with confirmed changes appends one only if heartbeats arrive: %s', (heartbeats, isAppended) => {
    const search = new Search({
      ...LED,
      voters: 2,
      changes: [[1]],
      maxChanges: 1,
      confirmsVoterChanges: true,
      heartbeats,
    })
    expect(search.run().complete).toBe(true)
    expect(search.tables.nodes.some(({ terms }) => terms.length > 1)).toBe(isAppended)
  })

  it('the model of the bootstrap reaches the commit of a configuration in which every member votes', {
    tags: 'slow',
  }, () => {
    const search = new Search(findModel('founding')!)
    search.run()
    const isComplete = ({ quorum, log, commitIndex }: CoreState): boolean =>
      quorum.incoming.length === 3 && quorum.outgoing.length === 0 && commitIndex === log.lastIndex
    expect(search.tables.nodes.some(({ state }) => isComplete(state.core))).toBe(true)
  })

  it('a model with demotions keeps the omitted voter as a learner', () => {
    const search = new Search({ ...LED, changes: [[0, 1]], maxChanges: 1, demotes: true })
    search.run()
    const { configuration } = search.tables.nodes.at(-1)!.state.core.log.configurations.at(-1)!
    expect(configuration.members.map(({ suffrage }) => suffrage)).toEqual(['voter', 'voter', 'learner'])
  })
})
