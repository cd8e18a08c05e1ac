// The metrics of states on disk and of snapshots in progress.
// @module-tag slow
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { describe, expect, test } from 'vitest'
import { samplesIn } from '../../support/samples.js'
import { startSlowCluster } from '../../support/slow-cluster.js'
import { bytes } from '../../support/test-cluster.js'

async function watched(labels: Readonly<Record<string, string>> = {}) {
  const register = new Registry()
  const cluster = await startSlowCluster({ instrumentation: [prometheusInstrumentation({ register, labels })] })
  const read = async (pattern: RegExp): Promise<Record<string, number>> =>
    Object.fromEntries([...samplesIn(await register.metrics())].filter(([name]) => pattern.test(name)))
  return { cluster, read }
}

const PROGRESS = /^raft_(snapshot_progress|peer_snapshot)_/

describe('metrics of states on disk and snapshots', () => {
  test("while a state's commit to disk hangs, the commit duration metric rises and the committed index metric doesn't", async () => {
    const { cluster, read } = await watched()
    const committedIndex = cluster.node('a').status().lastApplied
    cluster.state('a').takesMs.commit = 3_000
    await cluster.settled(cluster.node('a').propose(bytes(1)))
    await cluster.clock.run(1_000)
    const seconds = 'raft_disk_state_commit_seconds{node="a",state="main"}'
    const before = (await read(/^raft_disk_state/))[seconds]!
    await cluster.clock.run(1_000)
    expect(await read(/^raft_disk_state.*node="a"/)).toEqual({
      'raft_disk_state_committed_index{node="a",state="main"}': committedIndex,
      [seconds]: expect.closeTo(before + 1),
    })
  })

  test('the metrics show progress but no total size while a snapshot is written, and no samples afterwards', async () => {
    const { cluster, read } = await watched()
    await cluster.prepareHalfway()
    expect(await read(PROGRESS)).toEqual({
      'raft_snapshot_progress_bytes{activity="writing",node="a"}': cluster.node('a').status().snapshotProgress!
        .doneBytes,
      'raft_peer_snapshot_sent_bytes{node="a",peer="c"}': 0,
    })
    cluster.state('a').takesMs.snapshot = 0
    await cluster.until(() => cluster.node('c').status().ready)
    expect(await read(PROGRESS)).toEqual({})
  })

  test("the metrics of a snapshot's sender and receiver report the same transfer progress", async () => {
    const { cluster, read } = await watched()
    await cluster.receiveHalfway()
    const { doneBytes, totalBytes } = cluster.node('c').status().snapshotProgress!
    expect(await read(PROGRESS)).toEqual({
      'raft_snapshot_progress_bytes{activity="receiving",node="c"}': doneBytes,
      'raft_snapshot_progress_size_bytes{activity="receiving",node="c"}': totalBytes,
      'raft_peer_snapshot_sent_bytes{node="a",peer="c"}': doneBytes,
      'raft_peer_snapshot_size_bytes{node="a",peer="c"}': totalBytes,
    })
  })

  // Parity: H SnapshotRestore_Progress
  test('the metrics report the progress of a snapshot restore during start()', async () => {
    const { cluster, read } = await watched()
    await cluster.restartHalfway()
    const { doneBytes, totalBytes } = cluster.node('c').status().snapshotProgress!
    expect(await read(/^raft_(state\{|snapshot_progress).*node="c"/)).toEqual({
      'raft_state{node="c"}': -1,
      'raft_snapshot_progress_bytes{activity="restoring",node="c"}': doneBytes,
      'raft_snapshot_progress_size_bytes{activity="restoring",node="c"}': totalBytes,
    })
  })

  test("the snapshot and disk metrics don't overwrite an application's own labels 'state' and 'activity'", async () => {
    const { cluster, read } = await watched({ state: 'TX', activity: 'sales' })
    await cluster.prepareHalfway()
    expect(Object.keys(await read(/^raft_(disk_state_committed|snapshot_progress).*node="a"/))).toEqual([
      'raft_disk_state_committed_index{activity="sales",node="a",raft_state="main",state="TX"}',
      'raft_snapshot_progress_bytes{activity="sales",node="a",raft_activity="writing",state="TX"}',
    ])
  })
})
