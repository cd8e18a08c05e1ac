// Atlas KV embedded in a program: replicated data without a server.
// @module-tag slow
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RaftAtlas } from 'atlas-kv'
import { afterEach, describe, expect, it } from 'vitest'
import { freePorts } from '../integration/atlas-process.js'
import { cleanUp, run, samplesOf } from '../../../../test/integration/docs/samples.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const running: RaftAtlas[] = []

afterEach(async () => {
  await cleanUp()
  await Promise.all(running.splice(0).map((atlas) => atlas.close()))
})

async function create(...args: Parameters<typeof RaftAtlas.create>): Promise<RaftAtlas> {
  const atlas = await RaftAtlas.create(...args)
  running.push(atlas)
  return atlas
}

async function createStandalone(dataDir: string = tempDirectory('raft-atlas-')): Promise<RaftAtlas> {
  const [port = 0] = await freePorts(1)
  return create({ dataDir, maxValue: '64kb' }, { enabled: false, bindAddr: `127.0.0.1:${port}` })
}

describe('RaftAtlas', () => {
  it('a single RaftAtlas node keeps its data across a restart', async () => {
    const dataDir = tempDirectory('raft-atlas-')
    const first = await createStandalone(dataDir)
    await first.set('größe', 'XL')
    await first.set('bytes', Uint8Array.of(255, 0))
    expect(first.isLeader()).toBe(true)
    expect(first.stats()).toEqual({ raft_state: 'Leader', raft_term: expect.any(Number), raft_leader: 'node-1' })
    await first.close()
    const second = await createStandalone(dataDir)
    expect(await second.get('größe')).toBe('XL')
    expect(await second.getBytes('bytes')).toEqual(Uint8Array.of(255, 0))
    expect(await second.del('größe', 'bytes', 'none')).toBe(2)
    expect(await second.get('größe')).toBeNull()
  })

  it('a caller that changes the bytes of getBytes leaves the stored value as it is', async () => {
    const atlas = await createStandalone()
    const value = 'v'.repeat(1_000)
    await atlas.set('k', value)
    const bytes = await atlas.getBytes('k')
    bytes!.fill(0)
    expect(await atlas.get('k')).toBe(value)
  })

  it('RaftAtlas.set accepts a ttlMs of Number.MAX_SAFE_INTEGER', async () => {
    const atlas = await createStandalone()
    await atlas.set('k', 'v', { ttlMs: Number.MAX_SAFE_INTEGER })
    expect(await atlas.get('k')).toBe('v')
  })

  it('each of three RaftAtlas nodes can write and read, including one that first ran standalone', async () => {
    const ports = await freePorts(3)
    const dataDir = tempDirectory('raft-atlas-')
    const before = await create({ dataDir }, { nodeId: 'n0', bindAddr: `127.0.0.1:${ports[0]}` })
    await before.node.ready()
    await before.close()
    const members = ports.map((port, at) => ({ id: `n${at}`, address: `127.0.0.1:${port}` }))
    const nodes = await Promise.all(
      members.map(({ id, address }) => {
        const peers = members.filter((peer) => peer.id !== id)
        const timings = { electionTimeout: '300ms', heartbeatTimeout: '50ms' }
        return create(
          { dataDir: id === 'n0' ? dataDir : tempDirectory('raft-atlas-') },
          { nodeId: id, bindAddr: address, peers, ...timings },
        )
      }),
    )
    await Promise.all(nodes.map((node) => node.node.ready()))
    for (const [at, node] of nodes.entries()) {
      await node.set('k', `v${at}`)
      expect(await Promise.all(nodes.map((other) => other.get('k')))).toEqual([`v${at}`, `v${at}`, `v${at}`])
    }
    expect(nodes.filter((node) => node.isLeader())).toHaveLength(1)
    expect(new Set(nodes.map((node) => node.stats().raft_leader)).size).toBe(1)
  })

  it('a new RaftAtlas node with an id and an address but no peers refuses writes, and names the options', async () => {
    const [port = 0] = await freePorts(1)
    const dataDir = tempDirectory('raft-atlas-')
    const atlas = await create({ dataDir }, { nodeId: 'n1', bindAddr: `127.0.0.1:${port}` })
    await expect(atlas.set('k', 'v')).rejects.toMatchObject({
      outcome: 'rejected',
      message: expect.stringContaining('`peers` or `enabled: false`'),
    })
  })

  it('RaftAtlas expires a key after its ttlMs', async () => {
    const atlas = await createStandalone()
    await atlas.set('k', 'v', { ttlMs: 1 })
    // Log time comes from the entries: a later one is past the expiry.
    const gone = new Promise<void>((resolve) => {
      const look = (): void => {
        if (atlas.machine.state.get('k') === null) resolve()
      }
      atlas.node.on('applied', look)
      look()
    })
    await gone
    expect(await atlas.get('k')).toBeNull()
  })

  it('RaftAtlas names an invalid option in its error, and rejects an oversized value without writing it', async () => {
    const dataDir = tempDirectory('raft-atlas-')
    await expect(RaftAtlas.create({ dataDir: '' })).rejects.toThrow('dataDir is missing')
    await expect(RaftAtlas.create({ dataDir }, { bindAddr: '7000', electionTimeout: 'soon' })).rejects.toThrow(
      /^raft\.bindAddr is "7000", but HOST:PORT is needed.*\nraft\.electionTimeout is "soon"/,
    )
    const atlas = await createStandalone()
    await expect(atlas.set('k', 'x'.repeat(70_000))).rejects.toMatchObject({
      code: 'RAFT_TOO_LARGE',
      outcome: 'rejected',
    })
    await expect(atlas.set('k', 'v', { ttlMs: 0.5 })).rejects.toThrow('ttlMs is 0.5: use whole milliseconds above 0')
  })

  it('the README example that embeds Atlas KV in a program runs successfully', async () => {
    const samples = samplesOf('examples/atlas-kv/README.md')
    const [port = 0] = await freePorts(1)
    const sample = join(samples, 'embedded.mjs')
    writeFileSync(sample, readFileSync(sample, 'utf8').replace('127.0.0.1:7000', `127.0.0.1:${port}`))
    const { code, printed } = await run(samples, ['embedded.mjs'])
    expect(printed).toMatch(/^hello true \{ raft_state: 'Leader', raft_term: \d+, raft_leader: 'node-1' \}/)
    expect(code).toBe(0)
  })

  it('RaftAtlas.create releases its resources when it fails to start', async () => {
    const dataDir = tempDirectory('raft-atlas-')
    writeFileSync(join(dataDir, 'raft'), 'a file in the place of the log')
    const [port = 0] = await freePorts(1)
    const raft = { enabled: false, bindAddr: `127.0.0.1:${port}` }
    await expect(RaftAtlas.create({ dataDir }, raft)).rejects.toThrow('cannot use directory')
    await create({ dataDir: tempDirectory('raft-atlas-') }, raft)
  })
})
