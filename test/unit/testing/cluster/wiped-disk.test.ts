// How the simulator's checker treats a wiped disk: which store is lost, and which hellos must be refused (H19).
import { describe, expect, it } from 'vitest'
import { encodeHello, type Hello } from '../../../../src/codec/hello.js'
import type { Configuration } from '../../../../src/core/index.js'
import { RaftError } from '../../../../src/base/errors.js'
import { Coverage } from '../../../../src/testing/checkers/coverage.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { runTurns } from '../../../../src/testing/world/timeline.js'
import type { VirtualDisk } from '../../../../src/testing/disk/virtual-disk.js'
import { hasLostStore, checkHelloOutcome } from '../../../../src/testing/cluster/wiped-disk.js'
import { configuration } from '../configurations.js'
import { CheckedDisks } from '../checked-disks.js'

/** Returns a configuration that records `storeId` as the store of `b`. */
function knowing(storeId: string): Configuration {
  const { members, votersOutgoing } = configuration('a b')
  return { members: members.map((member) => (member.id === 'b' ? { ...member, storeId } : member)), votersOutgoing }
}

async function use(fixture: CheckedDisks, storeId: string): Promise<VirtualDisk> {
  const disk = fixture.disks.get('b')!
  const identity = { clusterId: 'c', nonce: 'n', storeId, bootCount: 1, leasePromiseMs: 0 }
  const store = disk.attach(new ProcessGate(fixture.timeline))
  await Promise.all([store.write({ identity }), runTurns(() => fixture.timeline.step(Number.POSITIVE_INFINITY))])
  return disk
}

/** Returns a disk that held the store `old`, was wiped, and now holds the store `new`. */
async function wiped(): Promise<VirtualDisk> {
  const fixture = new CheckedDisks('b')
  const disk = await use(fixture, 'old')
  disk.wipe()
  return use(fixture, 'new')
}

describe('hasLostStore', () => {
  it('the simulator treats a wiped node as having lost its data only while the cluster configuration still records its old store id', async () => {
    const disk = await wiped()
    expect([disk.wasWiped, disk.identity?.storeId]).toEqual([true, 'new'])
    expect(hasLostStore(knowing('old'), 'b', disk)).toBe(true)
    expect(hasLostStore(knowing('new'), 'b', disk)).toBe(false)
    expect(hasLostStore(configuration('a b'), 'b', disk)).toBe(false)
    expect(hasLostStore(configuration('a'), 'b', disk)).toBe(false)
    expect(hasLostStore(undefined, 'b', disk)).toBe(false)
  })

  it('the simulator never treats a node as having lost its data if its disk was never wiped', async () => {
    expect(hasLostStore(knowing('other'), 'b', await use(new CheckedDisks('b'), 'old'))).toBe(false)
  })
})

describe('checkHelloOutcome', () => {
  const coverage = new Coverage()
  const checkHello = async (
    inForce: Configuration,
    { nonce = '', error = null }: { nonce?: string; error?: unknown },
  ) => {
    const disk = await wiped()
    const processes = {
      a: { current: { observer: { configuration: { index: 1, configuration: inForce } } } },
      b: { disk },
    } as const
    const cluster = { coverage, process: (id: 'a' | 'b') => processes[id] }
    const hello: Hello = {
      minVersion: 1,
      maxVersion: 1,
      clusterId: 'c',
      nonce,
      nodeId: 'b',
      storeId: 'new',
      bootCount: 1,
      bootstrapDigest: nonce === '' ? 'digest' : '',
      maxMessageBytes: 1_000,
    }
    const ends = { by: { id: 'a', local: null }, other: { id: 'b', local: { hello: encodeHello(hello) } }, error }
    return checkHelloOutcome(
      cluster as unknown as Parameters<typeof checkHelloOutcome>[0],
      ends as unknown as Parameters<typeof checkHelloOutcome>[1],
    )
  }
  const refusal = new RaftError('RAFT_IDENTITY', 'another store')

  it("the simulator's handshake check allows a peer to refuse a node whose disk was wiped, if the peer still has that node's old store id", async () => {
    expect(await checkHello(knowing('old'), { error: refusal })).toBeNull()
    expect(coverage.toRecord()).toEqual({ 'point.wipedRefused': 1 })
  })

  it("the simulator's handshake check lets a node with a wiped disk connect if the peer knows its new store id or a leader re-added the node", async () => {
    expect(await checkHello(knowing('new'), {})).toBeNull()
    expect(await checkHello(knowing('old'), { nonce: 'n' })).toBeNull()
  })

  it("the simulator's handshake check flags a peer that accepts a member whose disk was wiped (H112)", async () => {
    expect(await checkHello(knowing('old'), {})).toMatch(/a let b in, whose disk was wiped/)
  })

  it("the simulator's handshake check flags a peer that refuses a legitimate node, or refuses a wiped node with the wrong error", async () => {
    expect(await checkHello(knowing('new'), { error: refusal })).toMatch(/a refused the hello of b/)
    expect(await checkHello(knowing('old'), { error: new Error('odd') })).toMatch(
      /a refused the hello of b: Error: odd/,
    )
  })
})
