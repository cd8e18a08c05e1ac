// Frozen at 4c4e4d7e: a replicated Level database with a sublevel, a transaction and a change feed.
import assert from 'node:assert/strict'
import type { AbstractLevel, AbstractSublevel } from 'abstract-level'
import { MemoryNetwork, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { walStorage } from 'helios-raft/wal'
import { typeOf } from './support.mjs'

type Format = string | Buffer | Uint8Array

async function openShop() {
  const machine = new LevelState()
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport: new MemoryNetwork().transport('a'),
    stateMachine: machine,
    ...walStorage({ directory: './shop' }),
  })
  await node.start()
  await node.ready({ timeoutMs: 60_000 })
  const db = new ReplicatedLevel<string, number>({ node, machine }, 'shop', { valueEncoding: 'json' })
  await db.open()
  return { node, db }
}

const { node, db } = await openShop()
await db.batch([
  { type: 'put', key: 'stock/bolts', value: 20 },
  { type: 'put', key: 'stock/nuts', value: 5 },
])
const restocked = await db.update('stock/nuts', (count = 0) => count + 1)
typeOf(restocked).is<number>(true)
assert.equal(restocked, 6)

const snapshot = db.snapshot()
const after = await snapshot.cursor()
await db.transact(async (snapshot) => {
  const stock = (await db.get('stock/bolts', { snapshot })) ?? 0
  return [{ type: 'put', key: 'stock/bolts', value: stock - 1 }]
})
assert.equal(await db.get('stock/bolts', { snapshot }), 20)
const feed = db.changes({ after })
const change = await feed.next()
assert.deepEqual(
  change.value?.operations.map(({ type, key }) => [type, key]),
  [['put', 'stock/bolts']],
)
await feed.return()
await snapshot.close()

const orders: AbstractSublevel<typeof db, Format, string, string> = db.sublevel('orders')
const plain: AbstractLevel<Format, string, number> = db
await orders.put('1', 'bolts')
await plain.close()
await node.stop()

const reopened = await openShop()
const stock = await reopened.db.iterator({ gt: 'stock/', lt: 'stock0' }).all()
typeOf(stock).is<[string, number][]>(true)
assert.deepEqual(stock, [
  ['stock/bolts', 19],
  ['stock/nuts', 6],
])
assert.deepEqual(await reopened.db.sublevel('orders').getMany(['1', '2']), ['bolts', undefined])
await reopened.db.close()
await reopened.node.stop()
