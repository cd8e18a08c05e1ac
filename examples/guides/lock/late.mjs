// Ann acquires the lock and sleeps past its expiry. Bob gets it, and her late write is refused: `node late.mjs`.
import { setTimeout as wait } from 'node:timers/promises'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { createLocks } from './locks.mjs'
import { Storage } from './storage.mjs'

const bootstrap = [{ id: 'a', address: 'a' }]
const transport = new MemoryNetwork().transport('a')
const node = new RaftNode({ id: 'a', stateMachine: createLocks(), bootstrap, transport, ...memoryStorage() })
await node.start()
const acquire = async (owner) => (await node.propose({ type: 'acquire', lock: 'report', owner, ttlMs: 100 })).result

const storage = new Storage()
const ann = await acquire('ann')
await wait(300)
const bob = await acquire('bob')
console.log('bob writes:', storage.write({ token: bob.token, value: 'by bob' }))
console.log('ann writes:', storage.write({ token: ann.token, value: 'by ann' }))
await node.stop()
