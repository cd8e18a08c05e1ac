// A replicated key-value store in one file: three nodes in one process, and one of them leaves.
import { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'

type Command = { readonly set: string; readonly to: string }

const createDictionary = () =>
  createStateMachine({
    initialState: { values: new Map<string, string>() },
    /** Applies a command, in the same order on every node. Returns the key's previous value. */
    apply({ values }, { set, to }: Command) {
      const before = values.get(set) ?? null
      values.set(set, to)
      return before
    },
  })

const network = new MemoryNetwork()
const bootstrap = ['ann', 'bob', 'cid'].map((id) => ({ id, address: id }))
const cluster = bootstrap.map(({ id }) => {
  const dictionary = createDictionary()
  const transport = network.transport(id)
  return { dictionary, node: new RaftNode({ id, stateMachine: dictionary, bootstrap, transport, ...memoryStorage() }) }
})
await Promise.all(cluster.map(({ node }) => node.start()))
await Promise.all(cluster.map(({ node }) => node.ready()))

for (const { node } of cluster) {
  const { index, result } = await node.propose({ set: 'greeting', to: `hello from ${node.id}` })
  console.log(`${node.id} wrote entry ${index}; before it was ${result}`)
}

const leader = cluster.find(({ node }) => node.isLeader)
await leader?.node.stop()
console.log('the leader left')

for (const { node, dictionary } of cluster.filter((member) => member !== leader)) {
  const { value } = await node.read(() => dictionary.state.values.get('greeting'))
  console.log(`${node.id} reads: ${value}`)
  await node.propose({ set: 'greeting', to: `still here, says ${node.id}` })
}
await Promise.all(cluster.map(({ node }) => node.stop()))
