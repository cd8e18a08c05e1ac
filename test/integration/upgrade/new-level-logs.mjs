// Gives the earlier release a log of `levelStorage` that today's release has created. It must run on one that was created
// under `maxVersion`. Unless it has batch records itself, it must refuse any other, and leave it intact.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { countBatchRecordsIn } from '../../tools/dist/base/level-formats.js'
import { Cluster } from './cluster.mjs'
import { ROOT } from './release.mjs'

export async function rollBackNewLogs({ directory, earlier, onStep = () => {} }) {
  const totals = { writes: 0, lost: 0, doubled: 0, problems: [] }
  const expect = (what, found, wanted) => {
    onStep(`${what}: ${found}`)
    if (found !== wanted) totals.problems.push(`${what}: expected ${wanted}, but found ${found}`)
  }
  const refusal = existsSync(join(earlier, 'dist/codec/batch-record.js')) ? 'started' : 'RAFT_VERSION'
  const cases = [
    { name: 'with maxVersion', settings: { maxVersion: 1 }, hasBatchRecords: false, outcome: 'started' },
    { name: 'without maxVersion', settings: {}, hasBatchRecords: true, outcome: refusal },
  ]
  for (const { name, settings, hasBatchRecords, outcome } of cases) {
    const options = { directory: join(directory, name), release: ROOT, settings: { store: 'level', ...settings } }
    const cluster = new Cluster(options)
    try {
      await cluster.bootstrap()
      while (cluster.writes < 200) await cluster.newWrite()
      const leader = await cluster.leader()
      await leader.stop()
      expect(`a new log ${name} has batch records`, (await countBatchRecordsIn(leader.directory)) > 0, hasBatchRecords)
      expect('the earlier release on that log', await tryRelease(cluster, leader, earlier), outcome)
      await leader.kill()
      expect("today's release on that log", await tryRelease(cluster, leader, ROOT), 'started')
      await cluster.finish()
      for (const key of ['writes', 'lost', 'doubled']) totals[key] += cluster[key]
    } finally {
      cluster.end()
    }
  }
  return totals
}

/** Starts a process on a release, and returns `started` or the code of its error. */
function tryRelease(cluster, process, release) {
  process.args = [release]
  // The first release doesn't know the option.
  return cluster.start(process, { maxVersion: undefined }).then(
    () => 'started',
    ({ code }) => code,
  )
}
