// What `status()` and `diagnose` report while a snapshot is written, sent or restored for a long time.
import { diagnose, type RaftStatus } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { SLOW_CHUNK_MS, startSlowCluster } from '../../../support/slow-cluster.js'
import { CHUNK_BYTES } from '../../../support/slow-snapshots.js'

const PROGRESS = String.raw`1\d\d kB of 200 kB \([5-9]\d%\)`

const causesOf = (statuses: readonly RaftStatus[]): readonly string[] => diagnose(statuses).map(({ cause }) => cause)
const matching = (pattern: string): unknown => expect.stringMatching(new RegExp(`^${pattern}$`))
const peerOf = ({ peers }: RaftStatus) => peers.find(({ id }) => id === 'c')!

/** Returns the leader's status as it would be once its peer `c` has been behind for a minute. */
function aMinuteLater(leader: RaftStatus, changes: object = {}): RaftStatus {
  return { ...leader, peers: [{ ...peerOf(leader), behindMs: 60_000, ...changes }] }
}

describe('a long snapshot', () => {
  test("while the leader writes a full snapshot for a peer, the peer's lag and the diagnosis report the bytes written so far", {
    tags: 'slow',
  }, async () => {
    const cluster = await startSlowCluster()
    await cluster.prepareHalfway()

    const leader = cluster.node('a').status()
    const { doneBytes } = leader.snapshotProgress!
    expect(leader.snapshotBytes).toBeLessThan(CHUNK_BYTES)
    expect(peerOf(leader).snapshotTransfer).toEqual({ activity: 'preparing', doneBytes, totalBytes: null })
    expect(peerOf(leader).lagBytes).toBe(doneBytes)
    const cause = "'c' is catching up: 'a' is writing a full snapshot for it, 100 kB so far."
    expect([causesOf(cluster.statuses), causesOf([aMinuteLater(leader)])]).toEqual([[cause], [cause]])
  })

  test('while the leader encodes its state for a peer, the status and the diagnosis count the steps, until bytes follow', async () => {
    const cluster = await startSlowCluster()
    cluster.state('a').encodingSteps = 5
    cluster.state('a').takesMs.snapshot = SLOW_CHUNK_MS
    await cluster.make('c').start()
    const leader = cluster.node('a')
    await cluster.until(() => leader.status().snapshotProgress?.encodingSteps === 4)

    expect(peerOf(leader.status()).snapshotTransfer).toMatchObject({ activity: 'preparing', encodingSteps: 4 })
    expect(causesOf([aMinuteLater(leader.status())])).toEqual([
      "'c' is catching up: 'a' is writing a full snapshot for it, encoding the state (step 4).",
    ])
    await cluster.until(() => leader.status().snapshotProgress!.doneBytes >= 2 * CHUNK_BYTES)
    expect(leader.status().snapshotProgress).not.toHaveProperty('encodingSteps')
  })

  test('during a snapshot transfer, leader and follower both report its progress, and the lag is the remaining bytes', async () => {
    const cluster = await startSlowCluster()
    await cluster.receiveHalfway()

    const leader = cluster.node('a').status()
    const own = cluster.node('c').status()
    const { doneBytes, totalBytes } = own.snapshotProgress!
    expect(peerOf(leader).snapshotTransfer).toEqual({ activity: 'sending', doneBytes, totalBytes })
    expect(peerOf(leader).lagBytes).toBe(totalBytes! - doneBytes)
    expect(own.explanation).toEqual(
      matching(
        `This node is catching up from the leader 'a': it has received ${PROGRESS} of the snapshot of index \\d+.`,
      ),
    )
    expect(causesOf(cluster.statuses)).toEqual([
      matching(`'c' is catching up: 'a' is sending it a snapshot, ${PROGRESS}.`),
    ])
    expect(causesOf([own])).toEqual([matching(`'c' is catching up: it is receiving a snapshot, ${PROGRESS}.`)])
  })

  test('a node that is isolated during a snapshot transfer explains in its status that it has no leader', async () => {
    const cluster = await startSlowCluster()
    await cluster.receiveHalfway()
    cluster.network.isolate('c')
    await cluster.clock.run(500)
    expect(cluster.node('c').status().explanation).toMatch(/^No leader is known/)
  })

  test('a node that is restoring a snapshot reports its progress, and after losing its leader explains that it starts no election', {
    tags: 'slow',
  }, async () => {
    const cluster = await startSlowCluster()
    await cluster.restoreHalfway()
    await cluster.clock.run(200)

    const leader = cluster.node('a').status()
    expect(peerOf(leader)).toMatchObject({ snapshotTransfer: { activity: 'installing' }, lagBytes: 0 })
    expect(causesOf(cluster.statuses)).toEqual([
      matching(`'c' is catching up: it is restoring a snapshot, ${PROGRESS}.`),
    ])
    expect(causesOf([aMinuteLater(leader)])).toEqual(["'c' is catching up: it is installing a snapshot."])

    cluster.network.isolate('c')
    await cluster.clock.run(400)
    expect(cluster.node('c').status().explanation).toEqual(
      matching(
        `This node is restoring the snapshot of index \\d+: ${PROGRESS}. .* starts no election. It hears no leader.`,
      ),
    )
  })

  test('while a node commits a restored state to disk, its status explains that it is installing the snapshot', {
    tags: 'slow',
  }, async () => {
    const cluster = await startSlowCluster()
    await cluster.restoreHalfway()
    Object.assign(cluster.state('c').takesMs, { restore: 0, commit: SLOW_CHUNK_MS })
    await cluster.until(() => cluster.node('c').status().snapshotProgress === undefined)
    expect(cluster.node('c').status().explanation).toMatch(/^This node is installing the snapshot of index \d+\./)
  })

  test('a node that restores a snapshot during start() is diagnosed as starting, not as down', {
    tags: 'slow',
  }, async () => {
    const cluster = await startSlowCluster()
    await cluster.restartHalfway()

    const starting = matching(`'c' is starting: it is restoring a snapshot, ${PROGRESS}.`)
    expect(cluster.node('c').status().explanation).toEqual(
      matching(`The node is starting: .* It is restoring the snapshot of index \\d+: ${PROGRESS}.`),
    )
    expect(causesOf(cluster.statuses)).toEqual([starting])

    await cluster.settled(cluster.node('b').stop({ transferMs: 0 }))
    await cluster.clock.run(500)
    const [found] = diagnose(cluster.statuses)
    expect(found).toMatchObject({ kind: 'down', members: ['b'], fix: expect.stringMatching(/^Start 'b'\./) })
    expect(causesOf(cluster.statuses)).toEqual([
      "There is no leader, because 'b' is down, and 'c' is still starting: 2 of 3 voters are needed.",
      starting,
    ])
  })

  test("diagnose ignores a peer's snapshotTransfer that is missing, malformed or of an unknown kind", async () => {
    const cluster = await startSlowCluster()
    await cluster.receiveHalfway()
    const leader = cluster.node('a').status()
    const unknown = { activity: 'compressing', doneBytes: 1, totalBytes: 2 }
    for (const snapshotTransfer of [undefined, null, 'x', { activity: 'sending', doneBytes: '1' }, unknown]) {
      expect(diagnose([aMinuteLater(leader, { snapshotTransfer })])).toMatchObject([
        { kind: 'behind', fix: expect.stringMatching(/^It needs a snapshot and has not installed one yet/) },
      ])
    }
  })
})
