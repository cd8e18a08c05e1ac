// Disk rollback in the model checker: which runs are searched, and proof that the excluded ones really violate safety.
import { describe, expect, it } from 'vitest'
import { localActionOf } from '../../../../src/testing/model-checker/action.js'
import { Environment } from '../../../../src/testing/model-checker/environment.js'
import type { Invariant } from '../../../../src/testing/model-checker/invariants.js'
import type { Model } from '../../../../src/testing/model-checker/model.js'
import { findModel } from '../../../tools/src/models/models.js'
import type { SecondFailure } from '../../../../src/testing/model-checker/rollback-checks.js'
import { Search } from '../../../../src/testing/model-checker/search.js'
import { SMALL } from './support.js'

const ELECTED: Model = { ...SMALL, start: { type: 'elected', disks: [], leader: 0, voters: [0, 1] } }

function violationWith(admits: SecondFailure, model: Model) {
  const guard = { description: admits, hazard: 'H131', model: null, breaks: null, admits }
  return new Search({ ...model, maxStates: 100_000 }, { guard }).run().violation
}

/** The number of clusters, and every state that a node was in. */
function nodeStates(model: Model) {
  const search = new Search(model)
  const { states, complete } = search.run()
  expect(complete).toBe(true)
  return { states, nodes: search.tables.nodes.map(({ state }) => state) }
}

describe('a rolled-back disk', () => {
  it("the model checker can roll a node's disk back to any of its earlier states", () => {
    const model = { ...ELECTED, candidates: [0], oldDisks: [1] }
    const holder = nodeStates(model).nodes.find(({ node, disk }) => node === 1 && disk.terms.length === 1)!
    const environment = new Environment(model)
    const putBacks = environment.localActions(holder).map((code) => localActionOf(code)!)
    const cores = putBacks.map((action) => environment.step(holder, { type: 'local', ...action }).state.core)
    expect(cores.map(({ currentTerm, votedFor, log }) => [currentTerm, votedFor, log.lastIndex])).toEqual([
      [0, null, 0],
      [1, 'a', 0],
    ])
  })

  it("the model checker finds no violation in a model that combines a rollback of a follower's disk with a new election", () => {
    const model: Model = { ...ELECTED, maxTerm: 2, candidates: [2], oldDisks: [1], sendsEagerly: true }
    const { complete, violation } = new Search(model).run()
    expect(violation?.script).toBeUndefined()
    expect(complete).toBe(true)
  })
})

describe('excluded second failures', () => {
  it.each<[SecondFailure, Invariant]>([
    ['nobody was told', 'leader completeness'],
    ['only the index was told', 'leader completeness'],
    ['vote given again', 'election safety'],
    ['later term forgotten', 'leader completeness'],
  ])(
    'the model checker finds a safety violation when a disk rollback is combined with a second, normally excluded failure: %s',
    (failure, invariant) => {
      expect(violationWith(failure, findModel('old-disk')!)?.invariant).toBe(invariant)
    },
  )

  it('the model checker shows that a leader whose disk is rolled back can be elected twice for the same term, even with pre-vote', () => {
    const model: Model = { ...SMALL, preVote: 'real', candidates: [0], oldDisks: [0] }
    expect(violationWith('vote given again', model)?.script).toContain('a led term 1 twice')
  })
})

describe('sendsEagerly', () => {
  it("the model checker's sendsEagerly optimization explores fewer cluster states without reducing the number of node states reached", () => {
    const model: Model = { ...ELECTED, heartbeats: 'any', resends: false, candidates: [], voters: 2, oldDisks: [1] }
    const lazy = nodeStates(model)
    const eager = nodeStates({ ...model, sendsEagerly: true })
    expect(eager.nodes.length).toBe(lazy.nodes.length)
    expect(eager.states).toBeLessThan(lazy.states)
  })
})
