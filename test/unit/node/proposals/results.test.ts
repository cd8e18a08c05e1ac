import { combine, createStateMachine, msgpackCodec, type RaftNode } from 'helios-raft'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { copyResult } from '../../../../src/node/application/copy-result.js'
import { Adder, TestCluster } from '../../../support/test-cluster.js'

vi.mock(import('../../../../src/node/application/copy-result.js'), { spy: true })

interface Account {
  cents: number
}
type Node = RaftNode<unknown, Account>

const plain = (settle: (account: Account) => Account | Promise<Account> = (account) => account) =>
  createStateMachine({
    initialState: { account: { cents: 0 } },
    apply({ account }) {
      account.cents += 10
      return settle(account)
    },
  })

class Bank {
  readonly #account = { cents: 0 }
  readonly snapshot = new Adder().snapshot
  readonly restore = new Adder().restore
  apply(): Account {
    this.#account.cents += 10
    return this.#account
  }
}

let cluster: TestCluster
afterEach(() => cluster.stop())

async function begin(create: () => object, options: object = {}): Promise<{ leader: Node; follower: Node }> {
  const optionsOf = () => ({ stateMachine: create(), codec: msgpackCodec, ...options }) as never
  cluster = await new TestCluster({ perNode: { a: optionsOf(), b: optionsOf(), c: optionsOf() } }).start()
  return { leader: cluster.leader as unknown as Node, follower: cluster.followers[0] as unknown as Node }
}

const centsOf = (proposed: readonly { result: Account }[]) => proposed.map(({ result }) => result.cents)

describe.each<[string, () => object, unknown]>([
  ['createStateMachine', () => plain(), 1],
  ['a class', () => new Bank(), 1],
  ['an async apply', () => plain(async (account) => account), 1],
  ['a part of combine', () => combine({ bank: plain() }), { part: 'bank', command: 1 }],
])('a record that %s returns', (_, create, command) => {
  test.each(['leader', 'follower'] as const)('reaches each caller on the %s as of its own command', async (role) => {
    const node = (await begin(create))[role]
    const calls = [node.propose(command), node.propose(command), node.proposeMany([command, command])]
    expect(centsOf((await cluster.settled(Promise.all(calls))).flat())).toEqual([10, 20, 30, 40])
  })

  test("a result can be changed by the caller without changing the node's state", async () => {
    const { leader } = await begin(create)
    const { result } = await cluster.settled(leader.propose(command))
    result.cents = 1_000
    expect((await cluster.settled(leader.propose(command))).result).toEqual({ cents: 20 })
  })
})

describe('the copy of a result', () => {
  test.each(['leader', 'follower'] as const)(
    'the copy of a result is made only once, for a call on the %s',
    async (role) => {
      const node = (await begin(() => plain()))[role]
      vi.mocked(copyResult).mockClear()
      await cluster.settled(node.propose(1))
      await cluster.clock.run(100)
      expect(copyResult).toHaveBeenCalledOnce()
    },
  )

  test("the copy of a result isn't made for a call that was aborted", async () => {
    const { leader } = await begin(() => plain())
    vi.mocked(copyResult).mockClear()
    const store = cluster.store(leader.id)
    const controller = new AbortController()
    store.isHeld = true
    const call = leader.propose(1, { signal: controller.signal })
    await cluster.clock.run(10)
    controller.abort()
    await expect(call).rejects.toMatchObject({ code: 'RAFT_ABORTED', outcome: 'unknown' })
    store.isHeld = false
    store.release()
    await cluster.runUntil(() => leader.status().lastApplied === 2)
    expect(copyResult).not.toHaveBeenCalled()
  })

  test("the copy of a result is made in a session if the result can't be encoded", async () => {
    const encode = () => {
      throw new Error('unsupported')
    }
    const { leader } = await begin(() => plain(), { resultCodec: { encode, decode: () => null } })
    const session = await cluster.settled(leader.openSession())
    expect(centsOf(await cluster.settled(session.proposeMany([1, 1])))).toEqual([10, 20])
  })

  test("the copy of a result isn't made of the bytes that a session has encoded", async () => {
    const { leader } = await begin(() => plain())
    const session = await cluster.settled(leader.openSession())
    await cluster.settled(session.propose(1))
    const { calls, results } = vi.mocked(copyResult).mock
    expect(calls.at(-1)).toMatchObject([{ type: 'answered' }])
    expect(results.at(-1)?.value).toBe(calls.at(-1)?.[0])
  })
})
