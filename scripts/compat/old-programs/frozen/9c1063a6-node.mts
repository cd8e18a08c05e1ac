// Frozen at 9c1063a6: a bank with its own state machine, on three nodes with LevelDB and TCP.
import assert from 'node:assert/strict'
import { isRaftError, RaftNode, type StateMachine } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'
import { FREE_ADDRESSES, typeOf } from './support.mjs'

type Deposit = { account: string; amount: number }
type Receipt = { ok: boolean; balance: number }

class Bank implements StateMachine<Deposit, Receipt> {
  balances: Record<string, number> = {}

  apply({ account, amount }: Deposit): Receipt {
    const before = this.balances[account] ?? 0
    if (before + amount < 0) return { ok: false, balance: before }
    this.balances[account] = before + amount
    return { ok: true, balance: before + amount }
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const bytes = Buffer.from(JSON.stringify(this.balances))
    return (async function* () {
      yield bytes
    })()
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = []
    for await (const chunk of chunks) parts.push(Buffer.from(chunk))
    this.balances = JSON.parse(Buffer.concat(parts).toString())
  }
}

const patient = { timeoutMs: 60_000 }
const bootstrap = FREE_ADDRESSES.map((address, at) => ({ id: 'abc'.charAt(at), address }))

async function startAll() {
  const members = bootstrap.map(({ id, address }) => {
    const bank = new Bank()
    const transport = new TcpTransport({ listen: address })
    const storage = levelStorage({ directory: `./bank/${id}` })
    return { bank, node: new RaftNode({ id, bootstrap, stateMachine: bank, transport, ...storage }) }
  })
  await Promise.all(members.map(({ node }) => node.start()))
  await Promise.all(members.map(({ node }) => node.ready(patient)))
  return members
}

const first = await startAll()
const { node } = first[0]!
// A session retries safely if a pause on a busy machine causes an election.
const session = await node.openSession(patient)
const deposit = await session.propose({ account: 'ann', amount: 10 }, patient)
typeOf(deposit.result).is<Receipt>(true)
assert.deepEqual(deposit.result, { ok: true, balance: 10 })
assert.ok((await node.takeSnapshot(patient)).lastIncludedIndex >= deposit.index)
assert.deepEqual((await session.propose({ account: 'ann', amount: -11 }, patient)).result, { ok: false, balance: 10 })
await session.propose({ account: 'ann', amount: -3 }, patient)
await Promise.all(first.map((member) => member.node.stop()))
await assert.rejects(
  node.propose({ account: 'ann', amount: 1 }),
  (error) => isRaftError(error) && error.code === 'RAFT_STOPPED' && error.outcome === 'rejected',
)

const restarted = await startAll()
for (const { bank, node } of restarted) {
  const { value } = await node.read(() => bank.balances['ann'], patient)
  typeOf(value).is<number | undefined>(true)
  assert.equal(value, 7)
}
await Promise.all(restarted.map((member) => member.node.stop()))
