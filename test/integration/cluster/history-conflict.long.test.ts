// Tests an `openCluster` process whose committed entries conflict with its cluster's, because the other two disks were
// rolled back (H131).
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { openCluster } from 'helios-raft/cluster'
import { walStorage } from 'helios-raft/wal'
import { expect, onTestFinished, test } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PATIENT = { timeoutMs: 30_000 }
const logger = { debug() {}, info() {}, warn() {}, error() {} }

/**
 * Raises the stored term, so that the two histories use different terms: entries with equal index and term would count
 * as identical.
 */
async function skipTerms(directory: string): Promise<void> {
  const { logStore } = walStorage({ directory })
  const { hardState } = await logStore.open()
  await logStore.write({ hardState: { currentTerm: hardState.currentTerm + 1_000, votedFor: null } })
  await logStore.close()
}

test('an openCluster process stays stopped after a log history conflict, keeps its folder, and rejoins once the conflict marker file is deleted', async () => {
  const directory = tempDirectory('helios-conflict-')
  const copies = tempDirectory('helios-conflict-')
  const [a = '', b = '', c = ''] = await freeAddresses(3)
  const node = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, logger }
  const start = async (id: string) => {
    const cluster = await openCluster({
      id,
      members: { a, b, c },
      directory,
      secret: 'known to these processes',
      node,
      aliveMs: 1_000,
    })
    onTestFinished(() => cluster.close())
    return cluster
  }
  const run = async (ids: readonly string[], value: string, count: number): Promise<void> => {
    const all = await Promise.all(ids.map(start))
    await Promise.all(all.map((cluster) => cluster.node.ready(PATIENT)))
    for (let written = 0; written < count; written++) await all[0]!.map('kept').set('colour', value)
    await Promise.all(all.map((cluster) => cluster.sync(PATIENT)))
    await Promise.all(all.map((cluster) => cluster.close()))
  }
  await run(['a', 'b', 'c'], 'green', 1)
  cpSync(directory, copies, { recursive: true })
  await run(['a', 'b', 'c'], 'lost', 40)
  for (const folder of ['node-b', 'node-c']) {
    rmSync(join(directory, folder), { recursive: true })
    cpSync(join(copies, folder), join(directory, folder), { recursive: true })
    await skipTerms(join(directory, folder))
  }
  await run(['b', 'c'], 'blue', 1)

  const holder = await start('a')
  const fatal = new Promise((resolve) => holder.node.once('fatal', resolve))
  const others = await Promise.all(['b', 'c'].map(start))
  expect(await fatal).toMatchObject({ code: 'RAFT_INVARIANT' })
  const marker = join(directory, 'node-a', 'wal', 'history-conflict')
  expect(existsSync(marker)).toBe(true)
  await holder.close()
  await expect(start('a')).rejects.toMatchObject({ code: 'RAFT_INVARIANT', message: expect.stringContaining(marker) })
  expect(readdirSync(directory).toSorted()).toEqual(['node-a', 'node-b', 'node-c'])

  rmSync(marker)
  const returned = await start('a')
  await Promise.all([returned, ...others].map((cluster) => cluster.sync(PATIENT)))
  expect(returned.map('kept').get('colour')).toBe('blue')
})
