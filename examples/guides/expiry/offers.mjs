// A state machine whose offers expire even when no client writes. Expiry uses the timestamps that the leader puts into
// log entries (log time). It also shows how to implement `snapshot` and `restore` by hand. Run it with `node
// offers.mjs`.
import { json } from 'node:stream/consumers'
import { DueQueue, DueTicker, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'

class Offers {
  logTime = 0
  offers = new Map()
  ends = new DueQueue(({ until }) => until)

  apply = (command, { timestamp }) => {
    this.logTime = Math.floor(timestamp)
    // Expire at most 1,000 offers per log entry. The DueTicker proposes more entries until no offer is overdue.
    for (const [name] of this.ends.takeFirst(this.logTime, 1_000)) this.offers.delete(name)
    if (command.type === 'offer') this.put(command.name, { until: this.logTime + command.forMs })
  }

  put(name, offer) {
    if (this.offers.has(name)) this.ends.remove(name, this.offers.get(name))
    this.offers.set(name, offer)
    this.ends.add(name, offer)
  }

  snapshot() {
    return Buffer.from(JSON.stringify([this.logTime, [...this.offers]]))
  }

  async restore(chunks) {
    const [logTime, offers] = await json(chunks)
    this.logTime = logTime
    this.offers = new Map()
    this.ends = new DueQueue(({ until }) => until)
    for (const [name, offer] of offers) this.put(name, offer)
  }
}

const offers = new Offers()
const bootstrap = [{ id: 'a', address: 'a' }]
const transport = new MemoryNetwork().transport('a')
const node = new RaftNode({ id: 'a', stateMachine: offers, bootstrap, transport, ...memoryStorage() })
const ticker = new DueTicker({
  node,
  nextDue: () => offers.ends.next(),
  logTime: () => offers.logTime,
  tick: () => node.propose({ type: 'tick' }),
})
await node.start()

await node.propose({ type: 'offer', name: 'bolts', forMs: 200 })
console.log([...offers.offers.keys()])
await node.waitFor(() => offers.offers.size === 0) // nobody writes
console.log([...offers.offers.keys()])
ticker.stop() // before the node
await node.stop()
