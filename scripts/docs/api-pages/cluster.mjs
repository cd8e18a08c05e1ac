// cluster.mjs
import { text } from 'node:stream/consumers'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'

/** A state machine that adds up the numbers which are proposed. */
export class Counter {
  total = 0
  apply(number) {
    this.total += number
    return this.total
  }
  snapshot() {
    return Buffer.from(String(this.total))
  }
  async restore(chunks) {
    this.total = Number(await text(chunks))
  }
}

const network = new MemoryNetwork()

/** A node in this process, not started. Without `bootstrap` it waits until a cluster adds it. */
export function newNode(id, bootstrap, stateMachine = new Counter()) {
  return new RaftNode({ id, bootstrap, stateMachine, transport: network.transport(id), ...memoryStorage() })
}

export const counter = new Counter()
const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
export const node = newNode('a', members, counter)
const others = [newNode('b', members), newNode('c', members)]
await Promise.all([node, ...others].map((each) => each.start()))
await Promise.all([node, ...others].map((each) => each.ready()))
if (!node.isLeader) await others.find((other) => other.isLeader).transferLeadership('a')
