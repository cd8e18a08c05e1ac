// A process of `openCluster` whose committed entries are contradicted, because the other two disks were rolled back (H131).
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { openCluster } from 'helios-raft/cluster'
import { expect, onTestFinished, test } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PATIENT = { timeoutMs: 30_000 }
const logger = { debug() {}, info() {}, warn() {}, error() {} }

test('a process of openCluster stays off after a history conflict, keeps its folder, and rejoins once the marker is deleted', async () => {
  const [directory, copies] = [tempDirectory('helios-conflict-'), tempDirectory('helios-conflict-')]
  const [a = '', b = '', c = ''] = await freeAddresses(3)
  const node = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, logger }
  const start = async (id: string) => {
    const cluster = await openCluster({ id, members: { a, b, c }, directory, secret: 'known to these processes', node })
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
  await run(['a', 'b', 'c'], 'lost', 100)
  for (const folder of ['node-b', 'node-c']) {
    rmSync(join(directory, folder), { recursive: true })
    cpSync(join(copies, folder), join(directory, folder), { recursive: true })
  }
  // Each run ends in a later term, so that the leader's term is above that of 'a'.
  for (let count = 0; count < 4; count++) await run(['b', 'c'], 'blue', 1)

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
