// Stopping a node shuts down everything that it started, within a time limit, even if something hangs.
import type { RaftError } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { DEFAULTS } from '../../../src/node/options/options.js'
import { bytes, errorOf, settle } from '../../support/test-cluster.js'
import { createSingleVoter } from './single-voter.js'

describe('stop', () => {
  // Parity: H StartStop
  test('stop() is idempotent, and harmless before start()', async () => {
    const { node, logStore } = createSingleVoter()
    await Promise.all([node.stop(), node.stop()])
    expect(logStore.closeCount).toBe(0)
    expect(node.status().role).toBe('stopped')
  })

  // Parity: M LifecycleAware: start and terminate order, also if start fails
  test('stop() at any point during start() ends the start and closes the log store (H109)', async () => {
    for (let turns = 0; turns < 12; turns++) {
      const { node, logStore } = createSingleVoter()
      const starting = node.start().then(
        () => 'started',
        (error: RaftError) => error.code,
      )
      for (let turn = 0; turn < turns; turn++) await Promise.resolve()
      await node.stop()
      expect(['started', 'RAFT_STOPPED']).toContain(await starting)
      expect(logStore.isOpen).toBe(false)
      expect(node.status().role).toBe('stopped')
    }
  })

  test('stop() waits for the write in flight before it closes the transport and the stores (H109)', async () => {
    const { node, clock, logStore, transport } = createSingleVoter()
    await node.start()
    await clock.run(0)
    logStore.isHeld = true
    const proposal = node.propose(bytes(1))
    proposal.catch(() => undefined)
    await clock.run(0)
    const stopping = node.stop({ transferMs: 0 })
    await settle()
    expect([transport.stopCount, logStore.closeCount]).toEqual([0, 0])
    logStore.release()
    await stopping
    expect([transport.stopCount, logStore.closeCount]).toEqual([1, 1])
    expect(logStore.entries.at(-1)?.data).toEqual(bytes(1))
    expect(await errorOf(proposal)).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'unknown' })
  })

  test('stop() waits at most two election timeouts for a hung start(), and the log store is closed later, when start() unblocks', async () => {
    const { node, clock, logStore, transport } = createSingleVoter()
    logStore.isHeld = true
    const starting = errorOf(node.start())
    await clock.run(0)
    let isStopped = false
    const stopping = node.stop().then(() => (isStopped = true))
    await clock.run(2 * DEFAULTS.electionTimeoutMs - 10)
    expect(isStopped).toBe(false)
    await clock.run(20)
    await stopping
    expect(node.status().role).toBe('stopped')
    expect([transport.stopCount, logStore.closeCount]).toEqual([0, 0])
    logStore.isHeld = false
    logStore.release()
    expect((await starting).code).toBe('RAFT_STOPPED')
    await clock.run(0)
    expect(logStore.closeCount).toBe(1)
    expect(clock.timerCount).toBe(0)
  })

  test('stop() waits at most two election timeouts for a hung transport, then closes the stores', async () => {
    const { node, clock, logStore, transport } = createSingleVoter()
    await node.start()
    await clock.run(0)
    transport.stop = () => new Promise<void>(() => undefined)
    const stopping = node.stop()
    await clock.run(2 * DEFAULTS.electionTimeoutMs - 10)
    expect(logStore.closeCount).toBe(0)
    await clock.run(20)
    await stopping
    expect(logStore.closeCount).toBe(1)
    expect(clock.timerCount).toBe(0)
  })

  test('stop() leaves no timer running (H107)', async () => {
    const { node, clock } = createSingleVoter()
    await node.start()
    await clock.run(100)
    await node.stop()
    await clock.run(0)
    expect(clock.timerCount).toBe(0)
  })

  test('Symbol.asyncDispose stops the node', async () => {
    const { node } = createSingleVoter()
    await node.start()
    await node[Symbol.asyncDispose]()
    expect(node.status().role).toBe('stopped')
  })
})
