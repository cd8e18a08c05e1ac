// `openCluster` over TCP, with data on disk. Restarts of several members are in `open-cluster.long.test.ts`.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { memoryStorage } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { clusterOpener } from './cluster-opener.js'

describe('openCluster', () => {
  it('openCluster works immediately as a single node, and other processes can join by its address', async () => {
    const { start, stop } = clusterOpener()
    const first = await start({})
    await first.sync()
    const { address = '' } = first.node.status()
    const later = await start({ id: 'later', join: address ?? '' })
    await later.map('any').set('key', 1)
    await stop(later)
    const again = await start({ id: 'later', join: address ?? '' })
    await again.node.ready()
    const holder = await first.lock('one').run({}, () => again.sync().then(() => again.lock('one').holder?.id))
    expect(holder).toBe('a')
  })

  it("openCluster runs the application's state machines alongside the built-in one", async () => {
    const { start } = clusterOpener()
    let sum = 0
    const machine = {
      apply: (by: number) => (sum += by),
      async *snapshot(): AsyncIterable<Uint8Array> {},
      restore: () => Promise.resolve(),
    }
    const cluster = await start({ states: { sum: machine } })
    expect(await cluster.state<number, number>('sum').propose(3)).toBe(3)
  })

  it("a fatal node error aborts held locks, and exits the process if there is no 'fatal' listener", {
    tags: 'slow',
  }, async () => {
    const { start } = clusterOpener()
    const storage = memoryStorage()
    const write = storage.logStore.write.bind(storage.logStore)
    let isFull = false
    storage.logStore.write = (batch) => (isFull ? Promise.reject(new Error('ENOSPC')) : write(batch))
    const cluster = await start({ directory: undefined, storage })
    const failed = new Promise<Error>((resolve) => cluster.node.on('fatal', resolve))
    const aborted = cluster.lock('one').run({}, async ({ signal }) => {
      isFull = true
      cluster
        .map('any')
        .set('key', 1)
        .catch(() => undefined)
      await once(signal, 'abort')
      return String(signal.reason)
    })
    expect((await failed).message).toContain('ENOSPC')
    expect(await aborted).toContain('the node of this process failed')

    // This program has no 'fatal' listener.
    const program = new URL('open-cluster-fails.mjs', import.meta.url)
    const child = spawn(process.execPath, [fileURLToPath(program)], { stdio: ['ignore', 'ignore', 'pipe'] })
    let printed = ''
    child.stderr.on('data', (chunk: Buffer) => (printed += chunk.toString()))
    expect(await once(child, 'close')).toEqual([1, null])
    expect(printed).toMatch(/^RaftError: the store failed: ENOSPC/m)
  })

  it('openCluster leaves no port open when it fails to start', { tags: 'slow' }, async () => {
    const { start } = clusterOpener()
    const [address = ''] = await freeAddresses(1)
    const broken = { id: 'a', members: { a: address }, node: { electionTimeoutMs: -1 } }
    await expect(start(broken)).rejects.toThrow('electionTimeoutMs')
    await start({ id: 'a', members: { a: address } })
  })
})
