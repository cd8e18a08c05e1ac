// No call hands out a part of the replicated state, so a caller can't change a replica.
import { createStateMachine, type Member } from 'helios-raft'
import { describe, expect, it, onTestFinished } from 'vitest'
import { TestCluster } from '../../../support/test-cluster.js'
import { createRestarts } from '../replicated/restarts.js'

interface User {
  passwordHash?: string
  roles: string[]
}

async function startUsers() {
  const machine = createStateMachine({
    initialState: { flat: { passwordHash: 'x' } as Partial<User>, ann: { passwordHash: 'x', roles: [] } as User },
    apply: ({ ann }, role: string) => ann.roles.push(role),
  })
  return { node: await createRestarts().start(machine), state: machine.state }
}

describe.each(['linearizable', 'lease', 'local'] as const)('a %s read', (consistency) => {
  it.each([
    ['a synchronous', <T>(value: T) => value],
    ['an asynchronous', async <T>(value: T) => value],
  ])('the caller may change the result of %s query, and the state stays', async (_, answer) => {
    const { node, state } = await startUsers()
    const flat = await node.read(() => answer(state.flat), { consistency })
    const nested = await node.read(() => answer(state.ann), { consistency })
    expect([flat.value, nested.value]).toEqual([state.flat, state.ann])
    delete flat.value.passwordHash
    nested.value.roles.push('admin')
    expect(state).toEqual({ flat: { passwordHash: 'x' }, ann: { passwordHash: 'x', roles: [] } })
  })

  it("a command that waits for an asynchronous query doesn't show in its result", async () => {
    const { node, state } = await startUsers()
    const entered = Promise.withResolvers<void>()
    const answer = Promise.withResolvers<User>()
    const query = (): Promise<User> => {
      entered.resolve()
      return answer.promise
    }
    const read = node.read(query, { consistency })
    await entered.promise
    const write = node.propose('admin')
    await node.waitFor(({ commitIndex, lastApplied }) => commitIndex > lastApplied)
    answer.resolve(state.ann)
    await write
    expect((await read).value.roles).toEqual([])
  })
})

it('the members that status, leader and events hand out are copies', async () => {
  const cluster = await new TestCluster().start()
  onTestFinished(() => cluster.stop())
  const node = cluster.followers[0]!
  await cluster.settled(cluster.leader.updateMember(node.id, { metadata: { zone: 'a' } }))
  const given: Member[] = []
  node.on('leader', (leader) => void (leader && given.push(leader)))
  await cluster.settled(cluster.leader.transferLeadership(node.id))
  await cluster.runUntil(() => given.length > 0)
  const before = structuredClone(node.status().configuration)

  const { leader, configuration } = node.status()
  for (const member of [...given, node.leader!, leader!, ...configuration.members]) {
    Object.assign(member.metadata ?? {}, { zone: 'b' })
    Object.assign(member, { address: 'elsewhere' })
  }
  Object.assign(configuration.members, { length: 0 })
  expect(node.status().configuration).toEqual(before)
})
