// fast-check arbitraries for ClusterState commands. They use few processes and locks, so that commands conflict.
import * as fc from 'fast-check'
import type { ClusterCommand } from '../../../../src/cluster/state/cluster-state.js'

const plain = { noNullPrototype: true }
const is = <T extends string>(type: T): fc.Arbitrary<T> => fc.constant(type)
const process = fc.integer({ min: 1, max: 5 })
const ticket = fc.integer({ min: 1, max: 6 })
const lock = fc.constantFrom('x', 'y')

const ofProcesses: fc.Arbitrary<ClusterCommand> = fc.tuple(
  is('processes'),
  fc.oneof(
    {
      weight: 4,
      arbitrary: fc.record(
        {
          type: is('hello'),
          id: fc.constantFrom('a', 'b', 'c'),
          after: fc.integer({ min: 0, max: 2 }),
          aliveMs: fc.constant(10),
          foundingId: fc.constantFrom('f', 'f', 'f', 'g'),
        },
        plain,
      ),
    },
    fc.record({ type: is('beat'), process }, plain),
    fc.record({ type: is('bye'), process }, plain),
    fc.record({ type: is('silent'), process, beats: fc.integer({ min: 0, max: 1 }) }, plain),
  ),
)

const ofLocks: fc.Arbitrary<ClusterCommand> = fc.tuple(
  fc.constantFrom('locks' as const, 'roles' as const),
  process,
  fc.oneof(
    { weight: 3, arbitrary: fc.record({ type: is('ask'), lock, ticket, waits: fc.boolean() }, plain) },
    fc.record({ type: is('leave'), ticket }, plain),
  ),
)

const ofOrders: fc.Arbitrary<ClusterCommand> = fc.tuple(
  is('orders'),
  process,
  fc.oneof(
    fc.record(
      { type: is('claim'), key: lock, ticket, by: fc.constant('a'), forMs: fc.integer({ min: 1, max: 5_000 }) },
      plain,
    ),
    fc.record({ type: is('finish'), key: lock, ticket, isDone: fc.boolean() }, plain),
    fc.record({ type: is('withdraw'), key: lock, ticket }, plain),
  ),
)

/** Process commands have a high weight, because other commands do nothing without a registered process. */
export const clusterCommand: fc.Arbitrary<ClusterCommand> = fc.oneof(
  { weight: 3, arbitrary: ofProcesses },
  { weight: 5, arbitrary: ofLocks },
  { weight: 2, arbitrary: ofOrders },
)
