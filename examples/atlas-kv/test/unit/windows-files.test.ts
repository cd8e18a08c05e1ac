// The files that Atlas KV writes itself, where directories can't be synced and other programs hold files.
import { once } from 'node:events'
import { readdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { expect, onTestFinished, test } from 'vitest'
import {
  holdFile,
  imitatePlatform,
  refuseDirectorySyncs,
  steppedTime,
} from '../../../../test/support/imitated-windows.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { readBootstrapRecord, writeBootstrapRecord } from '../../src/server/bootstrap-record.js'
import { fetchBackup, verifyBackup } from '../../src/tools/backup-file.js'
import { startLine } from '../../src/tools/start-line.js'

const ADVICE = 'another program may hold the file open'

/** Serves a small backup, and returns a function that fetches it into `file`. */
async function backupOn(platform: NodeJS.Platform) {
  const raft = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: { apply: (n: number) => n, async *snapshot() {}, async restore() {} },
    transport: new MemoryNetwork().transport('a'),
    ...memoryStorage(),
  })
  await raft.start()
  await raft.propose(1)
  const bytes = await buffer(raft.backup())
  await raft.stop()
  const server = createServer((_request, response) => response.end(bytes)).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const node = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const file = join(tempDirectory(), 'state.backup')
  imitatePlatform(platform)
  return {
    file,
    backUp: () => fetchBackup({ command: 'backup', file, node, force: false }, new AbortController().signal),
  }
}

test('atlasctl backup syncs no directory on Windows', async () => {
  const { file, backUp } = await backupOn('win32')
  refuseDirectorySyncs()
  expect(await backUp()).toEqual(await verifyBackup(file))
})

test("atlasctl backup fails on Linux if the directory can't be synced", async () => {
  const { backUp } = await backupOn('linux')
  refuseDirectorySyncs()
  await expect(backUp()).rejects.toThrow('EPERM')
})

test('atlasctl saves and verifies a backup that another program holds briefly', async () => {
  const { file, backUp } = await backupOn('win32')
  const holds = [holdFile('rename', /\.backup$/, { code: 'EPERM' }), holdFile('open', /\.backup$/)]
  expect(await backUp()).toEqual(await verifyBackup(file))
  expect(holds.map(({ refusals }) => refusals)).toEqual([1, 1])
})

test('atlasctl backup does not replace a file that appears while it waits', async () => {
  const { file, backUp } = await backupOn('win32')
  holdFile('rename', /\.backup$/, { onRefusal: () => writeFileSync(file, '') })
  await expect(backUp()).rejects.toThrow('exists already')
})

test('atlasctl backup names the other program after ten seconds, and leaves no file', async () => {
  const { file, backUp } = await backupOn('win32')
  const hold = holdFile('rename', /\.backup$/, { times: Infinity, onRefusal: steppedTime(5_000) })
  await expect(backUp()).rejects.toThrow(ADVICE)
  expect(hold.refusals).toBe(2)
  expect(readdirSync(dirname(file))).toEqual([])
})

test('a held bootstrap record is written once it is released, and is not reported as damaged', async () => {
  const directory = tempDirectory()
  imitatePlatform('win32')
  holdFile('rename', /\.json$/)
  await writeBootstrapRecord(directory, null)
  holdFile('readFile', /founding\.json$/)
  expect(() => readBootstrapRecord(directory)).toThrow(ADVICE)
  expect(readBootstrapRecord(directory)).toBeNull()
})

test('the start command that atlasctl suggests has double quotes on Windows', () => {
  imitatePlatform('win32')
  const line = startLine({ dataDirectory: 'C:\\my data', raftDirectory: 'D:\\', nodeId: 'a', raft: '127.0.0.1:7000' })
  expect(line).toContain('--data-dir "C:\\my data" --raft-data-dir "D:\\\\" ')
})
