// ContractCheckingStore reports calls that violate the log store contract, and passes everything else through unchanged.
import { MemoryLogStore } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { ContractCheckingStore } from '../../../../src/testing/disk/store-contract.js'

const hardState = { currentTerm: 1, votedFor: null }

function contracted(): {
  store: ContractCheckingStore
  inner: MemoryLogStore
  problems: string[]
  world: { isWriting: boolean }
} {
  const problems: string[] = []
  const inner = new MemoryLogStore()
  const world = { isWriting: false }
  const contract = {
    isWriting: () => world.isWriting,
    sizeBytes: () => 0,
    onMisuse: (problem: string) => void problems.push(problem),
  }
  return { store: new ContractCheckingStore(inner, contract), inner, problems, world }
}

describe('ContractCheckingStore', () => {
  it("ContractCheckingStore reports nothing for correct use, and returns the inner store's results", async () => {
    const { store, problems } = contracted()
    await store.open()
    await store.write({ hardState })
    await store.compact(0)
    expect(await store.read(1, 1, 1_000)).toEqual([])
    await store.close()
    expect(problems).toEqual([])
  })

  it("the log store contract checker reports a write that follows a failed write, and passes the store's error on to the caller (H78)", async () => {
    const { store, inner, problems } = contracted()
    await store.open()
    inner.write = () => Promise.reject(new Error('EIO'))
    await expect(store.write({ hardState })).rejects.toThrow('EIO')
    expect(problems).toEqual([])
    await expect(store.write({ hardState })).rejects.toThrow('EIO')
    expect(problems).toEqual(['write was called after a write had failed'])
  })

  it('the log store contract checker reports any call made after close(), and a close() during a write', async () => {
    const { store, problems, world } = contracted()
    await store.open()
    world.isWriting = true
    await store.close()
    await Promise.allSettled([store.read(1, 1, 1), store.compact(1), store.write({ hardState })])
    expect(problems).toEqual([
      'close was called during a write',
      'read was called after close',
      'compact was called after close',
      'write was called after close',
    ])
  })
})
