// Fills each limit of the state until it refuses, releases everything, and repeats that ten times.
import { expect, it, onTestFinished } from 'vitest'
import type { StateLimits } from '../../../../src/cluster/state/budgets.js'
import type { ClusterCommand } from '../../../../src/cluster/state/cluster-state.js'
import { ONCE_LIMITS } from '../../../../src/cluster/state/once.js'
import { bytes, StateReplica } from './state-replica.js'

const ROUNDS = 10
const value = bytes(1)

interface Limit {
  readonly limits?: Partial<StateLimits>
  /** How many items fit. */
  readonly count: number
  /** Takes one item. `name` is never repeated. */
  take(replica: StateReplica, name: string): unknown
  /** Releases one item, which otherwise expires within a second. */
  release?(replica: StateReplica, name: string): unknown
}

const send = (replica: StateReplica, part: string, command: object): unknown =>
  replica.apply([part, 1, command] as ClusterCommand)
const set = (replica: StateReplica, fields: object): unknown =>
  send(replica, 'maps', { type: 'set', map: 'm', key: 'k', value, ...fields })
const deleteKey = (replica: StateReplica, key: string): unknown =>
  send(replica, 'maps', { type: 'delete', map: 'm', key })
const draw = (replica: StateReplica, fields: object): unknown =>
  send(replica, 'rates', { type: 'draw', name: 'n', key: 'k', want: 1, windowMs: 1_000, limit: 1, ...fields })

function runOnce(replica: StateReplica, key: string, forMs: number): unknown {
  const answer = send(replica, 'orders', { type: 'claim', key, ticket: 1, by: 'a', forMs })
  send(replica, 'orders', { type: 'finish', key, ticket: 1, isDone: true })
  return answer
}

const LIMITS: Readonly<Record<string, Limit>> = {
  'map names': { count: 1_000, take: (replica, map) => set(replica, { map, ttlMs: 1_000 }) },
  'map bytes': {
    limits: { mapBytes: 10_000 },
    count: 1_000,
    release: deleteKey,
    take: (replica, key) => set(replica, { key }),
  },
  'memory bytes': {
    limits: { memoryBytes: 340_000 },
    count: 1_000,
    release: deleteKey,
    take: (replica, key) => set(replica, { key }),
  },
  'ephemeral keys': {
    count: 10_000,
    take: (replica, key) => set(replica, { key, whileAlive: true }),
    release: deleteKey,
  },
  'rate limiters': { count: 1_000, take: (replica, name) => draw(replica, { name }) },
  'blocked rate-limit keys': {
    limits: { rateLimitBytes: 335_000 },
    count: 900,
    take: (replica, key) => draw(replica, { key }),
  },
  'once keys': { count: 2_000, take: (replica, key) => runOnce(replica, key, 1_000) },
  'once keys that never expire': {
    limits: { memoryBytes: 318_000 },
    count: 1_000,
    take: (replica, key) => runOnce(replica, key, 1e14),
    release: (replica, prefix) => send(replica, 'orders', { type: 'delete', prefix, olderThanMs: 0 }),
  },
  'live processes': {
    count: 4_096 - 2,
    take: (replica, id) => replica.hello(id),
    release: (replica, id) => replica.close(replica.state.processes.of(id)!.process),
  },
}

it.each(Object.entries(LIMITS))('the limit on %s can be filled and released ten times', (_, limit) => {
  // The real limit would take two million commands.
  const { keys } = ONCE_LIMITS
  Object.assign(ONCE_LIMITS, { keys: 2_000 })
  onTestFinished(() => void Object.assign(ONCE_LIMITS, { keys }))
  const replica = new StateReplica(5)
  replica.limits = limit.limits ?? {}
  Object.defineProperty(replica.state, 'limits', { value: replica.state.limits })
  const counts = Array.from({ length: ROUNDS }, (_, round) => {
    const nameOf = (at: number): string => `${round}/${`${at}`.padStart(7, '0')}`
    let count = 0
    const isTaken = (): boolean => !/full|crowded/.test((limit.take(replica, nameOf(count)) as { type: string }).type)
    while (count <= limit.count && isTaken()) count += 1
    for (let at = 0; at < count; at++) limit.release?.(replica, nameOf(at))
    replica.advance(1_000)
    return count
  })
  expect(counts).toEqual(Array.from({ length: ROUNDS }, () => limit.count))
})

it('among 100,000 once keys, a claim finds the only expired one, and a delete frees 10,000 at a time', () => {
  const replica = new StateReplica(5)
  for (let at = 0; at < 100_000; at++) runOnce(replica, `${at}`, at === 50_000 ? 1 : 1e9)
  replica.now += 1
  expect([runOnce(replica, 'fits', 1e9), runOnce(replica, 'more', 1e9)]).toMatchObject([
    { type: 'claimed' },
    { type: 'full' },
  ])
  const deleted = send(replica, 'orders', { type: 'delete', prefix: '', olderThanMs: 0 })
  expect(deleted).toEqual({ type: 'deleted', count: 10_000, hasMore: true })
})
