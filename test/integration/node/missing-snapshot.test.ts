// Another program deletes the snapshots of a running node, on real directories.
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { type Logger, MemoryNetwork, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { expect, onTestFinished, test } from 'vitest'
import { Counter } from '../../support/counter.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const STORES = { level: levelStorage, wal: walStorage }
const DELETIONS = {
  file: (folder: string): void => rmSync(join(folder, readdirSync(folder)[0]!)),
  folder: (folder: string): void => rmSync(folder, { recursive: true }),
}
const CASES = [
  ['level', 'file'],
  ['level', 'folder'],
  ['wal', 'file'],
  ['wal', 'folder'],
] as const
const PATIENT = { timeoutMs: 60_000 }

/** Starts `a` as the only voter, with a snapshot of the total 7 that has replaced its log. */
async function startWithSnapshot(store: keyof typeof STORES) {
  const root = tempDirectory('helios-missing-')
  const network = new MemoryNetwork()
  const start = async (id: 'a' | 'b') => {
    const warnings: string[] = []
    const warn: Logger['warn'] = (fields, text) => void warnings.push(`${text}: ${JSON.stringify(fields)}`)
    const machine = new Counter()
    const node = new RaftNode({
      id,
      ...(id === 'a' && { bootstrap: [{ id, address: id }] }),
      stateMachine: machine,
      transport: network.transport(id),
      electionTimeoutMs: 300,
      heartbeatIntervalMs: 50,
      snapshot: { trailingEntries: 0 },
      logger: { debug() {}, info() {}, warn, error() {} },
      ...STORES[store]({ directory: join(root, id) }),
    })
    onTestFinished(() => node.stop())
    await node.start()
    return { node, machine, warnings }
  }
  const { node, warnings } = await start('a')
  await node.ready(PATIENT)
  const { index } = await node.propose(7, PATIENT)
  await node.takeSnapshot(PATIENT)
  await poll(() => node.status().firstIndex > index, PATIENT)
  return { node, warnings, start, folder: join(root, 'a', 'snapshots') }
}

test.each(CASES)(
  'a leader with %sStorage whose snapshot %s was deleted warns, and sends a new snapshot to a member that needs it',
  async (store, deleted) => {
    const { node, warnings, start, folder } = await startWithSnapshot(store)
    DELETIONS[deleted](folder)

    const { machine } = await start('b')
    await node.addMember({ id: 'b', address: 'b' }, PATIENT)
    await poll(() => machine.total === 7, PATIENT)
    expect(warnings).toContainEqual(expect.stringMatching(/^Snapshot not sent.*RAFT_CORRUPTION.*is missing/))
  },
)

test.each(CASES)(
  'a backup of a node with %sStorage whose snapshot %s was deleted fails, after which a backup and a restart succeed',
  async (store, deleted) => {
    const { node, warnings, start, folder } = await startWithSnapshot(store)
    DELETIONS[deleted](folder)

    await expect(buffer(node.backup(PATIENT))).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(warnings).toContainEqual(expect.stringMatching(/^Backup failed.*is missing/))
    await buffer(node.backup(PATIENT))
    await node.stop()
    expect((await start('a')).machine.total).toBe(7)
  },
)
