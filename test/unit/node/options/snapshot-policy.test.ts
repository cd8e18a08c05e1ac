// When the entry and byte thresholds trigger a snapshot. Explicit thresholds apply as given. The defaults also wait
// until the log is as large as the last snapshot.
import { describe, expect, it } from 'vitest'
import { isDueBySize, resolveSnapshotPolicy } from '../../../../src/node/options/snapshot-policy.js'
import { SingleNodeServer } from '../single-node-server.js'

const MIB = 1024 * 1024

describe('isDueBySize', () => {
  it.each([
    { what: '10,000 entries and a small state', since: { entries: 10_000, bytes: 0, snapshotBytes: 0 }, due: true },
    { what: '9,999 entries and a small state', since: { entries: 9_999, bytes: 0, snapshotBytes: 0 }, due: false },
    { what: 'a 64 MiB log and a small state', since: { entries: 1, bytes: 64 * MIB, snapshotBytes: 0 }, due: true },
    {
      what: 'a 2 MiB log and a 64 MiB state',
      since: { entries: 10_000, bytes: 2 * MIB, snapshotBytes: 64 * MIB },
      due: false,
    },
    {
      what: 'a 64 MiB log and a 64 MiB state',
      since: { entries: 10, bytes: 64 * MIB, snapshotBytes: 64 * MIB },
      due: true,
    },
    {
      what: 'a 64 MiB log and a 65 MiB state',
      since: { entries: 10, bytes: 64 * MIB, snapshotBytes: 65 * MIB },
      due: false,
    },
    {
      what: '262,144 entries and a 64 MiB state',
      since: { entries: 262_144, bytes: 0, snapshotBytes: 64 * MIB },
      due: true,
    },
    {
      what: '262,143 entries and a 64 MiB state',
      since: { entries: 262_143, bytes: 0, snapshotBytes: 64 * MIB },
      due: false,
    },
    {
      what: '99,999 entries in one second',
      since: { entries: 99_999, bytes: 0, snapshotBytes: 0, ms: 1_000 },
      due: false,
    },
    {
      what: '100,000 entries in one second',
      since: { entries: 100_000, bytes: 0, snapshotBytes: 0, ms: 1_000 },
      due: true,
    },
    {
      what: '10,000 entries in ten seconds',
      since: { entries: 10_000, bytes: 0, snapshotBytes: 0, ms: 10_000 },
      due: true,
    },
    {
      what: '64 MiB in one second',
      since: { entries: 1, bytes: 64 * MIB, snapshotBytes: 0, ms: 1_000 },
      due: true,
    },
  ])(
    'under the default snapshot policy, the check whether the log has grown enough for a snapshot returns $due for $what',
    ({ since, due }) => {
      expect(isDueBySize(resolveSnapshotPolicy({}), { ms: Number.POSITIVE_INFINITY, ...since })).toBe(due)
    },
  )

  it.each([
    { policy: { everyEntries: 10 }, since: { entries: 10, bytes: 0 }, due: true },
    { policy: { everyEntries: 10 }, since: { entries: 9, bytes: 64 * MIB }, due: false },
    { policy: { everyBytes: 100 }, since: { entries: 1, bytes: 100 }, due: true },
    { policy: { everyBytes: 100 }, since: { entries: 10_000, bytes: 99 }, due: false },
  ])(
    'under the snapshot policy $policy, the check whether a snapshot is due after log growth of $since returns $due, however large the state is',
    ({ policy, since, due }) => {
      expect(isDueBySize(resolveSnapshotPolicy(policy), { ...since, snapshotBytes: 1024 * MIB, ms: 0 })).toBe(due)
    },
  )
})

describe('a node with a large state', () => {
  const LARGE = 3 * MIB
  async function large(): Promise<SingleNodeServer> {
    const server = await new SingleNodeServer({ snapshot: { trailingEntries: 0 } }).start()
    makeLarge(server)
    return server
  }
  function makeLarge({ machine }: SingleNodeServer): void {
    machine.onSnapshot = async function* () {
      yield new Uint8Array(LARGE)
    }
    machine.restore = async (chunks) => {
      for await (const chunk of chunks) void chunk
    }
  }
  const propose = (server: SingleNodeServer, count: number) => {
    return server.propose(...Array.from({ length: count }, () => 1))
  }

  it('by default, a node takes its next snapshot only when the log has grown as large as the previous snapshot, even across a restart', {
    tags: 'slow',
  }, async () => {
    const server = await large()
    await propose(server, 9_999)
    expect(server.node.status().snapshotIndex).toBe(10_000)
    await propose(server, 12_000)
    expect(server.machine.snapshots).toHaveLength(1)
    await server.node.stop()
    server.createNode()
    makeLarge(server)
    await server.start()
    expect(server.machine.snapshots).toHaveLength(0)
    await propose(server, 300)
    expect(server.machine.snapshots).toHaveLength(1)
    expect(server.node.status().snapshotIndex).toBeGreaterThanOrEqual(10_000 + Math.ceil(LARGE / 257))
    await server.node.stop()
  })
})
