// Starts single voters one after another on the same stores, without a logger, and records what they print.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { onTestFinished, vi } from 'vitest'
import type { AnyStateMachine } from '../../../../src/interfaces/state-machine-types.js'

export function createRestarts() {
  const storage = memoryStorage()
  const warnings: string[] = []
  const spy = vi.spyOn(console, 'error').mockImplementation((line) => void warnings.push(String(line)))
  onTestFinished(() => spy.mockRestore())

  async function start(stateMachine: AnyStateMachine, changes: object = {}): Promise<RaftNode<unknown>> {
    const transport = new MemoryNetwork().transport('a')
    const members = { id: 'a', bootstrap: [{ id: 'a', address: 'a' }] }
    const node = new RaftNode<unknown>({ ...members, ...storage, transport, stateMachine, ...changes })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    await node.start()
    await node.ready()
    return node
  }

  /** Starts a node, proposes one command, and stops the node. Returns the result. */
  async function run(stateMachine: AnyStateMachine, command: unknown, changes: object = {}): Promise<unknown> {
    const node = await start(stateMachine, changes)
    const { result } = await node.propose(command)
    await node.stop()
    return result
  }

  return { storage, warnings, start, run }
}
