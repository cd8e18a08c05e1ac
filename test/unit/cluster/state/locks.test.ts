// Lock behaviour that the model test in ../cluster-state.test.ts doesn't cover: events, `tokenOf`, and the ticket
// limit.
import { beforeEach, expect, it } from 'vitest'
import { DEFAULT_LIMITS } from '../../../../src/cluster/state/budgets.js'
import { Locks } from '../../../../src/cluster/state/locks.js'
import { STARTED, StateReplica } from './state-replica.js'

let replica: StateReplica
beforeEach(() => void (replica = new StateReplica()))

const ask = (part: 'locks' | 'roles', lock: string, ticket: number, process: number) =>
  replica.send(part, { type: 'ask', lock, ticket, waits: true }, process)

it("the lock state machine emits 'granted' when a waiting request acquires the lock", () => {
  const granted = replica.listen('granted')
  const tokens = () => [1, 2, 3].map((process) => replica.state.parts.locks.tokenOf(process, 7))
  for (const process of [1, 2]) ask('locks', 'x', 7, process)
  expect([tokens(), replica.state.parts.locks.tokenOf(1, 8)]).toEqual([[STARTED, 0, null], null])
  replica.send('locks', { type: 'leave', ticket: 7 })
  expect([tokens(), granted]).toEqual([[null, STARTED + 1, null], [[2, 7]]])
})

it("a dead process's locks are released in request order, and are never granted to that process's own waiting requests", () => {
  const granted = replica.listen('granted')
  ask('locks', 'y', 2, 1)
  ask('locks', 'x', 1, 1)
  ask('locks', 'x', 3, 1)
  ask('locks', 'y', 5, 2)
  ask('locks', 'x', 6, 2)
  replica.kill(1)
  expect(granted).toEqual([
    [2, 6],
    [2, 5],
  ])
})

it('a released cluster.lead() role goes to the waiting process that holds the fewest roles, with ties going to the earliest request', () => {
  replica.hello('c')
  const holders = ['x', 'y', 'z'].map((lock, ticket) => {
    for (const process of [1, 2, 3]) ask('roles', lock, ticket, process)
    replica.send('roles', { type: 'leave', ticket })
    return replica.state.parts.roles.holderOf(lock)?.process
  })
  expect(holders).toEqual([2, 3, 2])
  for (const ticket of [0, 2]) replica.send('roles', { type: 'leave', ticket }, 2)
  for (const process of [1, 3, 2]) ask('roles', 'w', 9, process)
  replica.send('roles', { type: 'leave', ticket: 9 })
  expect(replica.state.parts.roles.holderOf('w')?.process).toBe(2)
})

it('a lock request is rejected once 100,000 requests are already holding or waiting for locks', {
  tags: 'slow',
}, () => {
  const locks = new Locks(() => {}, 'first')
  const context = {
    index: 1,
    term: 1,
    timestamp: 1,
    nextToken: () => 1,
    version: 1,
    limits: DEFAULT_LIMITS,
    fitsInMemory: () => true,
  }
  const answerTo = (ticket: number) => locks.apply({ type: 'ask', lock: 'x', ticket, waits: true }, 1, context).type
  for (let ticket = 1; ticket < 100_000; ticket++) answerTo(ticket)
  expect([answerTo(100_000), answerTo(100_001)]).toEqual(['waiting', 'full'])
})
