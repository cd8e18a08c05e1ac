// Real nodes on disks that really fill up: a small tmpfs, which only root can mount. Without a reserve, the affected
// node stops with a typed error and acknowledges nothing more, the others continue, and it recovers once there is space
// (H78, H86). With a reserve, it keeps running.
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  isRaftError,
  type Limits,
  MemoryNetwork,
  type RaftError,
  RaftNode,
  type RaftStorage,
  type StateMachine,
} from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { has } from '../../support/facilities.js'

const STORES: readonly (readonly [string, (directory: string) => RaftStorage])[] = [
  ['level', (directory) => levelStorage({ directory })],
  ['wal', (directory) => walStorage({ directory, segmentBytes: 256 * 1024 })],
]
const SMALL_MIB = 6
const LARGE_MIB = 200
const VALUE_BYTES = 32 * 1024

const root = mkdtempSync(join(tmpdir(), 'helios-full-'))
const mounted: string[] = []

function unmountAll(): void {
  for (const path of mounted.splice(0)) execFileSync('umount', ['--lazy', path])
}

/** Mounts a small disk that can be enlarged after it has filled up. */
function smallDisk(): { readonly path: string; enlarge(): void } {
  const path = mkdtempSync(join(root, 'disk-'))
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${SMALL_MIB}m`, 'tmpfs', path])
  mounted.push(path)
  return {
    path,
    enlarge: () => void execFileSync('mount', ['-o', `remount,size=${LARGE_MIB}m`, path]),
  }
}

type Node = RaftNode<Uint8Array, number>

/** Counts how often each number was applied. The number is in the first bytes of a command. */
class Counts implements StateMachine<Uint8Array, number> {
  applied = new Map<number, number>()

  readonly apply = (command: Uint8Array): number => {
    const number = new DataView(command.buffer, command.byteOffset).getUint32(0)
    this.applied.set(number, (this.applied.get(number) ?? 0) + 1)
    return number
  }

  async *snapshot(): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode(JSON.stringify([...this.applied]))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk)
    this.applied = new Map(JSON.parse(text) as [number, number][])
  }
}

function makeNode(
  id: string,
  members: readonly string[],
  parts: { network: MemoryNetwork; storage: RaftStorage; limits?: Limits },
) {
  const counts = new Counts()
  const node: Node = new RaftNode<Uint8Array, number>({
    id,
    stateMachine: counts,
    transport: parts.network.transport(id),
    bootstrap: members.map((member) => ({ id: member, address: member })),
    limits: parts.limits ?? { diskReserveBytes: 0 },
    // A node that takes snapshots would compact its log before the disk fills.
    snapshot: { everyBytes: Infinity, everyEntries: Infinity },
    ...parts.storage,
  })
  const fatal = new Promise<RaftError>((resolve) => node.once('fatal', resolve))
  return { node, counts, fatal }
}

function value(number: number): Uint8Array {
  const bytes = new Uint8Array(VALUE_BYTES)
  // Incompressible data.
  for (let at = 4, state = number + 1; at < VALUE_BYTES; at++) {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    bytes[at] = state >>> 16
  }
  new DataView(bytes.buffer).setUint32(0, number)
  return bytes
}

const nodes: Node[] = []
afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.stop()))
  unmountAll()
})
afterAll(() => {
  unmountAll()
  rmSync(root, { recursive: true, force: true })
})

describe.runIf(has('mount')).each(STORES)('the %s store on a full disk', (_, storage) => {
  test('a single node stops with RAFT_STORAGE on a full disk, and restarts with all acknowledged writes once there is space', async () => {
    const disk = smallDisk()
    const network = new MemoryNetwork()
    const first = makeNode('a', ['a'], { network, storage: storage(join(disk.path, 'node')) })
    nodes.push(first.node)
    await first.node.start()
    await first.node.ready()
    const acknowledged: number[] = []
    let failure: unknown = null
    for (let number = 1; failure === null; number++) {
      await first.node.propose(value(number)).then(
        () => acknowledged.push(number),
        (error: unknown) => (failure = error),
      )
    }
    expect(acknowledged.length).toBeGreaterThan(10)
    expect(isRaftError(failure)).toBe(true)
    expect(await first.fatal).toMatchObject({ code: 'RAFT_STORAGE', outcome: 'unknown' })
    expect(first.node.status().role).toBe('failed')
    await expect(first.node.propose(value(0))).rejects.toSatisfy((error) => isRaftError(error))
    await first.node.stop()
    // A store may or may not need space to start, but a failed start must not damage anything.
    for (let start = 0; start < 3; start++) {
      const { node } = makeNode('a', ['a'], { network, storage: storage(join(disk.path, 'node')) })
      await node.start().catch((error: unknown) => expect(error).toMatchObject({ code: 'RAFT_STORAGE' }))
      await node.stop()
    }

    disk.enlarge()
    const second = makeNode('a', ['a'], { network, storage: storage(join(disk.path, 'node')) })
    nodes.push(second.node)
    await second.node.start()
    await second.node.ready()
    await second.node.propose(value(1_000_000))
    for (const number of acknowledged) expect(second.counts.applied.get(number), `value ${number}`).toBe(1)
    // The write with an unknown outcome may or may not be applied; nothing else was ever proposed.
    const others = [...second.counts.applied.keys()].filter((number) => !acknowledged.includes(number))
    expect(others.filter((number) => number !== 1_000_000 && number !== acknowledged.length + 1)).toEqual([])
  })

  test("when the disk runs out of inodes, the node's storage error says so, both while running and at startup", async () => {
    const disk = smallDisk()
    execFileSync('mount', ['-o', `remount,size=${LARGE_MIB}m,nr_inodes=100`, disk.path])
    const parts = () => ({ network: new MemoryNetwork(), storage: storage(join(disk.path, 'node')) })
    const useUpInodes = (name: string): void => {
      for (let left = statfsSync(disk.path).ffree; left > 0; left--) writeFileSync(join(disk.path, name + left), '')
    }
    const { node, fatal } = makeNode('a', ['a'], parts())
    nodes.push(node)
    await node.start()
    await node.ready()
    useUpInodes('litter-')
    for (let number = 1; node.status().role !== 'failed'; number++) await node.propose(value(number)).catch(() => null)
    expect((await fatal).message).toMatch(/of its 100 inodes are free \(df -i\)/)
    await node.stop()
    useUpInodes('more-litter-')
    await expect(makeNode('a', ['a'], parts()).node.start()).rejects.toThrow(/inodes are free/)
  })

  test('a full disk stops one node of three; the others continue, and it catches up once there is space', async () => {
    const disk = smallDisk()
    const network = new MemoryNetwork()
    const ids = ['a', 'b', 'c']
    const place = (id: string) => join(id === 'c' ? disk.path : join(root, `whole-${process.hrtime.bigint()}`), 'node')
    const members = ids.map((id) => makeNode(id, ids, { network, storage: storage(place(id)) }))
    for (const { node } of members) nodes.push(node)
    await Promise.all(members.map(({ node }) => node.start()))
    await Promise.all(members.map(({ node }) => node.ready()))
    const [a, , c] = members as [(typeof members)[0], (typeof members)[0], (typeof members)[0]]
    const acknowledged: number[] = []
    let hasFailed = false
    void c.fatal.then(() => (hasFailed = true))
    for (let number = 1, after = 0; after < 20; number++) {
      // If the node with the full disk is the leader, a call may fail with an unknown outcome.
      await a.node.propose(value(number)).then(
        () => acknowledged.push(number),
        (error: unknown) => expect(isRaftError(error)).toBe(true),
      )
      if (hasFailed) after++
    }
    expect(await c.fatal).toMatchObject({ code: 'RAFT_STORAGE' })
    expect(c.node.status().role).toBe('failed')
    await c.node.stop()

    disk.enlarge()
    const again = makeNode('c', ids, { network, storage: storage(join(disk.path, 'node')) })
    nodes.push(again.node)
    await again.node.start()
    await again.node.ready()
    const { commitIndex } = a.node.status()
    await again.node.waitFor((status) => status.lastApplied >= commitIndex)
    for (const number of acknowledged) expect(again.counts.applied.get(number), `value ${number}`).toBe(1)
  })
})

describe.runIf(has('mount')).each([
  // The guide's minimum. A compaction that lags behind the writes takes up to about 25 tables of 1 MiB, which must fit
  // in a quarter of the reserve.
  ['level', levelStorage, { sizeMib: 64, limits: { diskReserveBytes: 128 * 1024 * 1024 } }],
  ['wal', walStorage, { sizeMib: 32, limits: {} }],
])('the %s store with a reserve', (_, storage, { sizeMib, limits }) => {
  async function startWithSmallDisk() {
    const network = new MemoryNetwork()
    const ids = ['a', 'b', 'c']
    const members = ids.map((id) => {
      const disk = smallDisk()
      if (id === 'a') execFileSync('mount', ['-o', `remount,size=${sizeMib}m`, disk.path])
      else disk.enlarge()
      return {
        disk,
        ...makeNode(id, ids, {
          network,
          storage: storage({ directory: join(disk.path, 'node') }),
          limits: id === 'a' ? limits : {},
        }),
      }
    })
    for (const { node } of members) nodes.push(node)
    await Promise.all(members.map(({ node }) => node.start()))
    await Promise.all(members.map(({ node }) => node.ready()))
    return members
  }

  test('a node whose disk is smaller than the others keeps running, and catches up once it is enlarged', async () => {
    const [small, other] = await startWithSmallDisk()
    const session = await other!.node.openSession()
    const large = (number: number): Uint8Array => Buffer.concat([value(number).subarray(0, 4), randomBytes(256 * 1024)])
    let number = 0
    while (small!.node.status().diskSpace?.level !== 'full') {
      expect(small!.node.status().role).not.toBe('failed')
      await session.propose(large(++number)).catch(async (error: unknown) => {
        // A leader that is short of space refuses additions until it has handed over.
        expect(error).toMatchObject({ code: 'RAFT_NO_SPACE' })
        await other!.node.waitFor(({ diskSpace }) => diskSpace?.refusesAdditions === false)
      })
    }
    for (let count = 0; count < 20; count++) {
      await other!.node
        .waitFor(({ diskSpace }) => diskSpace?.refusesAdditions === false)
        .then(() => session.propose(large(++number)))
    }
    expect(small!.node.status().role).toBe('follower')
    small!.disk.enlarge()
    await small!.node.waitFor(() => small!.counts.applied.has(number))
    expect(small!.counts.applied).toEqual(other!.counts.applied)
  })
})
