// A single-node cluster whose stores and network the test controls.
import { MemorySnapshotStore, RaftNode, type RaftNodeOptions } from 'helios-raft'
import { preBootstrapped } from '../../support/pre-bootstrapped.js'
import { Adder, TestClock, TestLogStore, TestNetwork } from '../../support/test-cluster.js'

/** Builds a single voter and returns its parts, so that a test can inject faults. */
export function createSingleVoter(changes: Partial<RaftNodeOptions<Uint8Array, number>> = {}) {
  const clock = new TestClock()
  const network = new TestNetwork(clock)
  const logStore = new TestLogStore()
  const transport = network.transport('a')
  const stateMachine = new Adder()
  const options: RaftNodeOptions<Uint8Array, number> = {
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a:1' }],
    ...('bootstrap' in changes ? {} : preBootstrapped('a')),
    logStore,
    snapshotStore: new MemorySnapshotStore(),
    transport,
    stateMachine,
    codec: { encode: (value) => value, decode: (data) => data.slice() },
    clock,
    seed: 1,
    ...changes,
  }
  return { clock, network, logStore, transport, stateMachine, node: new RaftNode(options) }
}
