// Frozen at 4c4e4d7e: a shop on three members, with a map, a lock, a queue and its own state.
import assert from 'node:assert/strict'
import { createStateMachine, MemoryNetwork, memoryStorage } from 'helios-raft'
import { type Cluster, type ClusterPart, openCluster } from 'helios-raft/cluster'
import { typeOf } from './support.mjs'

type Command = { type: 'add'; by: number } | { type: 'clear' }
type Item = { price: number; tags: string[]; photo?: Uint8Array; maker: { name: string | null } }

const network = new MemoryNetwork()
function open(id: string) {
  const visits = createStateMachine({
    initialState: { count: 0 },
    apply: (state, command: Command) => (state.count = command.type === 'add' ? state.count + command.by : 0),
  })
  const members = { a: 'a', b: 'b', c: 'c' }
  // A pause on a busy machine must not cause an election, which leaves a call's outcome unknown.
  const node = { electionTimeoutMs: 3_000 }
  return openCluster({
    id,
    members,
    node,
    transport: network.transport(id),
    storage: memoryStorage(),
    states: { visits },
  })
}
const [a, b, c] = await Promise.all([open('a'), open('b'), open('c')])
await Promise.all([a, b, c].map(({ node }) => node.ready({ timeoutMs: 60_000 })))

const bolts: Item = { price: 3, tags: ['steel'], maker: { name: null } }
const version = await a.map<Item>('items').set('bolts', bolts)
typeOf(version).is<number | null>(true)
await b.sync()
await b.map<Item>('items').update('bolts', (item) => ({ ...item!, price: item!.price + 1 }))
assert.equal(await a.map<Item>('items').set('bolts', bolts, { ifVersion: version! }), null)
await c.sync()
const stored = c.map<Item>('items').get('bolts')
typeOf(stored).is<Item | undefined>(true)
assert.deepEqual(stored, { ...bolts, price: 4 })
assert.equal(c.map('items').get('nuts'), undefined)

const held = await a.lock('till').tryAcquire()
assert.ok(held)
assert.equal(await b.lock('till').tryAcquire(), null)
await held.release()
const token = await b.lock('till').run(({ token }) => token)
typeOf(token).is<number>(true)
assert.ok(token > held.token)

const worker = c.queue<{ to: string }, string>('mail').work(({ data }) => `sent to ${data.to}`, { concurrency: 2 })
const job = await a.queue<{ to: string }, string>('mail').add({ to: 'ann' }, { id: 'welcome', attempts: 3 })
const sent = await job.result({ timeoutMs: 60_000 })
typeOf(sent).is<string>(true)
assert.equal(sent, 'sent to ann')
await worker.stop()

const count = await a.state('visits').propose({ type: 'add', by: 2 })
typeOf(count).is<number>(true)
assert.equal(count, 2)
await b.sync()
assert.equal(b.state('visits').machine.state.count, 2)

// These forms predate the inferred types of `state()`.
const untyped: Cluster = b
const annotated: ClusterPart<Command, number> = untyped.state<Command, number>('visits')
const widened = { type: 'add', by: 1 }
assert.equal(await annotated.propose({ type: 'clear' }), 0)
assert.equal(await c.state('visits').propose(widened), 1)
assert.equal(await c.state('visits').propose(widened as unknown), 2)
typeOf(untyped.state('visits')).is<ClusterPart<unknown, unknown>>(true)

await Promise.all([a, b, c].map((cluster) => cluster.close()))
