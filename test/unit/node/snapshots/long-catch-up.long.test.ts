// Adding a voter whose snapshot takes minutes to write and minutes to restore, with default timings and deadlines.
import { type Logger, MemoryNetwork, memoryStorage, RaftNode, type RaftNodeOptions } from 'helios-raft'
import { describe, expect, onTestFinished, test } from 'vitest'
import { CHUNK_COUNT, SlowState } from '../../../support/slow-snapshots.js'
import { TestClock } from '../../../support/test-cluster.js'

const LONG_MS = 120_000

describe('a new voter whose snapshot takes minutes', { timeout: 180_000 }, () => {
  test.each(['addMember', 'join'])(
    'adding a voter with %s neither times out nor restarts the snapshot transfer if the snapshot takes minutes to write and to restore',
    async (how) => {
      const clock = new TestClock()
      const network = new MemoryNetwork()
      const warnings = new Set<string>()
      const settled = <T>(promise: Promise<T>) => clock.settled(promise, { stepMs: 100, withinMs: 3 * LONG_MS })
      const warn = (_: object, text: string): void => void warnings.add(text)
      const logger: Logger = { debug() {}, info() {}, warn, error: warn }
      const start = async (id: string, options: Partial<RaftNodeOptions<unknown, void>>) => {
        const state = new SlowState(clock)
        const transport = network.transport(id)
        const node = new RaftNode({ id, clock, logger, transport, stateMachine: state, ...memoryStorage(), ...options })
        onTestFinished(() => settled(node.stop({ transferMs: 0 })))
        await settled(node.start())
        return { node, state }
      }
      const a = await start('a', { bootstrap: [{ id: 'a', address: 'a' }], snapshot: { trailingEntries: 0 } })
      await settled(a.node.propose('x'))
      await settled(a.node.takeSnapshot())
      a.state.takesMs.snapshot = LONG_MS / CHUNK_COUNT
      const beganAt = clock.now()

      const b = await start('b', how === 'join' ? { join: ['a'] } : {})
      warnings.clear()
      b.state.takesMs.restore = LONG_MS / CHUNK_COUNT
      if (how === 'addMember') await settled(a.node.addMember({ id: 'b', address: 'b' }))
      await settled(b.node.waitFor(({ suffrage }) => suffrage === 'voter', { timeoutMs: 3 * LONG_MS }))

      expect(clock.now() - beganAt).toBeGreaterThan(2 * LONG_MS)
      expect([a.state.snapshotCount, b.state.restoreCount]).toEqual([1, 1])
      expect([...warnings]).toEqual(['Slow snapshot restore, still in progress'])
    },
  )
})
