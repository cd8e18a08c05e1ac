// The state behind `once`: claiming a key, recording the outcome, and evicting the key.
import { beforeEach, expect, it } from 'vitest'
import { DEFAULT_LIMITS } from '../../../../src/cluster/state/budgets.js'
import { OnceJobs } from '../../../../src/cluster/state/once.js'
import { STARTED, StateReplica } from './state-replica.js'

let replica: StateReplica
beforeEach(() => void (replica = new StateReplica()))

const claim = (key: string, ticket: number, process = 1, forMs = 100) =>
  replica.send('orders', { type: 'claim', key, ticket, by: 'a', forMs }, process)
const finish = (key: string, ticket: number, process = 1, isDone = true) =>
  replica.send('orders', { type: 'finish', key, ticket, isDone }, process)
const outcomeOf = (key: string) => replica.state.parts.orders.get(key)?.outcome

it('resending the same request to run a cluster.once() job returns the same token, while any other request for that job is refused', () => {
  const claimed = { type: 'claimed', token: STARTED }
  const taken = { type: 'taken' }
  expect([claim('k', 1), claim('k', 1), claim('k', 2), claim('k', 1, 2)]).toEqual([claimed, claimed, taken, taken])
})

it('a cluster.once() job can run again only after its rerun interval (forMs) has elapsed and its previous run has ended', () => {
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f', 'runs', 'ended']) claim(key, 1)
  finish('ended', 1)
  replica.advance(99)
  expect(claim('ended', 2).type).toBe('taken')
  replica.advance(1)
  expect([claim('ended', 2).type, claim('runs', 2).type]).toEqual(['claimed', 'taken'])
})

it("a cluster.once() job's outcome is recorded only if it is reported by the same process and request that started the job", () => {
  for (const key of ['good', 'bad']) claim(key, 1)
  const noted = { type: 'noted' }
  expect([finish('good', 2), finish('good', 1, 2), finish('none', 1)]).toEqual([noted, noted, noted])
  expect(outcomeOf('good')).toBe('running')
  finish('good', 1)
  finish('bad', 1, 1, false)
  expect(['good', 'bad'].map(outcomeOf)).toEqual(['done', 'failed'])
})

it("withdrawing a granted request to run a cluster.once() job immediately lets another process run the job, and emits 'withdrawn'", () => {
  const withdrawn = replica.listen('withdrawn')
  claim('k', 1)
  replica.send('orders', { type: 'withdraw', key: 'k', ticket: 1 })
  expect([withdrawn, claim('k', 1, 2).type]).toEqual([[['k', STARTED]], 'claimed'])
  replica.kill(1)
  expect(outcomeOf('k')).toBe('running')
})

it("the running cluster.once() jobs of a dead process are marked 'broken'", () => {
  for (const key of ['first', 'done', 'last']) claim(key, 1)
  finish('done', 1)
  replica.kill(1)
  expect(['first', 'done', 'last'].map(outcomeOf)).toEqual(['broken', 'done', 'broken'])
})

it('each cluster.once() claim evicts up to two expired keys', () => {
  for (const key of ['a', 'b', 'c']) claim(key, 1)
  for (const key of ['a', 'b', 'c']) finish(key, 1)
  replica.advance(100)
  const left = ['x', 'y'].map((key) => claim(key, 1) && ['a', 'b', 'c'].filter(outcomeOf).length)
  expect(left).toEqual([1, 0])
})

it('at the limit of 100,000 once() keys, a claim scans more keys for an expired one to evict before it is rejected', {
  tags: 'slow',
}, () => {
  const orders = new OnceJobs(() => {})
  const order = { process: 1, ticket: 1, by: 'a', token: 1, claimedAt: 0, outcome: 'done' }
  for (let at = 0; at < 100_000; at++) orders.load({ ...order, key: `${at}`, until: at === 50 ? 1 : 9 })
  const context = {
    index: 1,
    term: 1,
    timestamp: 5,
    nextToken: () => 2,
    version: 1,
    limits: DEFAULT_LIMITS,
    fitsInMemory: () => true,
  }
  const answerTo = (key: string) => orders.apply({ type: 'claim', key, ticket: 2, by: 'a', forMs: 9 }, 1, context).type
  expect([answerTo('fits'), answerTo('more')]).toEqual(['claimed', 'full'])
})
