// Which clients are evicted when the connections together use too much memory.
import { describe, expect, it } from 'vitest'
import { ClientMemory, type MemoryHolder } from '../../src/resp/client-memory.js'

describe('ClientMemory', () => {
  const evicted: string[] = []
  const client = (name: string, waitingMs: number): MemoryHolder => ({ waitingMs, evict: () => evicted.push(name) })

  // Atlas KV promise: client memory
  it('when client connections exceed their shared memory limit, stalled clients are evicted before active clients, largest memory user first', () => {
    const memory = new ClientMemory(100)
    memory.hold(client('fast', 0), 60)
    memory.hold(client('slow', 2_000), 10)
    memory.hold(client('slower', 9_000), 20)
    expect([memory.totalBytes, evicted]).toEqual([90, []])
    const newcomer = client('newcomer', 0)
    memory.hold(newcomer, 30)
    expect([memory.totalBytes, evicted]).toEqual([100, ['slower']])
    memory.hold(newcomer, 50)
    expect([memory.totalBytes, evicted]).toEqual([50, ['slower', 'slow', 'fast']])
    memory.hold(newcomer, 0)
    expect(memory.totalBytes).toBe(0)
  })
})
