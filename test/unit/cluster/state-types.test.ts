// The types that follow from the `states` option of `openCluster`.
import { createStateMachine } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { type Cluster, type ClusterOptions, type ClusterPart, openCluster } from 'helios-raft/cluster'
import { expect, expectTypeOf, it } from 'vitest'

type Command = { readonly type: 'add'; readonly by: number } | { readonly type: 'clear' }

const counter = () =>
  createStateMachine({
    initialState: { count: 0 },
    apply: (state, command: Command) => (state.count = command.type === 'add' ? state.count + command.by : 0),
  })

it("TypeScript infers a state's commands, results and machine from the states option", () => {
  const check = async (): Promise<void> => {
    const cluster = await openCluster({ states: { counter: counter() } })
    expectTypeOf(await cluster.state('counter').propose({ type: 'add', by: 1 })).toEqualTypeOf<number>()
    expectTypeOf(cluster.state('counter').machine.state.count).toEqualTypeOf<number>()
    // @ts-expect-error no such command
    await cluster.state('counter').propose({ type: 'ad', by: 1 })
    // @ts-expect-error the wrong type of field
    await cluster.state('counter').propose({ type: 'add', by: '1' })
    // @ts-expect-error no such option
    await openCluster({ states: { counter: counter() }, directroy: 'data' })
  }
  expect(check).toBeTypeOf('function')
})

it('code that states its own types for a state, or has only imprecise ones, compiles with inferred states', () => {
  const check = async (name: string, body: unknown, options: ClusterOptions): Promise<unknown> => {
    let cluster = await openCluster({ states: { counter: counter(), data: new LevelState() } })
    const widened = { type: 'add', by: 1 }
    await cluster.state('counter').propose(widened)
    await cluster.state('counter').propose(body)
    expectTypeOf(cluster.state<any, string>('counter')).toEqualTypeOf<ClusterPart<any, string>>()
    expectTypeOf(cluster.state<string, string>('data')).toEqualTypeOf<ClusterPart<string, string>>()
    expectTypeOf(await cluster.state(name).propose(1)).toBeUnknown()
    expectTypeOf<Awaited<ReturnType<typeof openCluster>>>().toEqualTypeOf<Cluster>()
    const expected: ClusterPart<string, boolean> = cluster.state('data')
    const plain: Cluster = cluster
    cluster = await openCluster(options)
    return [expected, plain, new ReplicatedLevel(cluster.state('data'), 'shop')]
  }
  expect(check).toBeTypeOf('function')
})
