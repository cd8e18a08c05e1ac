// atlasctl with files and directories: its errors when they are missing or it is interrupted, and the next step that it
// suggests.
import { spawnSync } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { fetchBackup, restoreFile, verifyBackup } from '../../src/tools/backup-file.js'
import { recoverDirectory } from '../../src/tools/recover-directory.js'
import { startLine } from '../../src/tools/start-line.js'
import { imitatePlatform } from '../../../../test/support/imitated-windows.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const MISSING = /there is no such file or directory; check the path \(ENOENT\)/
let directory = ''
let server: Server | null = null

beforeEach(() => {
  directory = tempDirectory('atlasctl-')
})
afterEach(async () => {
  const closing = server
  server = null
  if (closing !== null) await new Promise((resolve) => closing.close(resolve))
})

const placeOf = (dataDirectory: string) => ({
  dataDirectory,
  raftDirectory: join(dataDirectory, 'raft'),
  store: null,
  nodeId: 'node-1',
  raft: '127.0.0.1:7000',
})

describe('atlasctl', () => {
  it('restore and recover report a missing file or directory, and create nothing', async () => {
    const place = placeOf(join(directory, 'none'))
    const file = join(directory, 'nope.backup')
    await expect(restoreFile({ command: 'restore', file, ...place })).rejects.toThrow(MISSING)
    await expect(recoverDirectory({ command: 'recover', dryRun: true, ...place })).rejects.toThrow(MISSING)
    expect(readdirSync(directory)).toEqual([])
  })

  it.each(['before the first byte', 'in the middle'])(
    'a backup interrupted %s reports the interruption and leaves no file',
    async (when) => {
      const abort = new AbortController()
      const end = (): void => abort.abort(new Error('interrupted by SIGINT'))
      server = createServer((_request, response) => {
        if (when !== 'in the middle') return end()
        response.write('some bytes', end)
      })
      await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve))
      const node = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
      const file = join(directory, 'state.backup')
      await expect(fetchBackup({ command: 'backup', file, node, force: false }, abort.signal)).rejects.toThrow(
        /^interrupted by SIGINT: no backup was made, and no file was left$/,
      )
      expect(readdirSync(directory)).toEqual([])
    },
  )
})

describe('atlasctl backup', () => {
  /** Backs up a small node, and starts a server that streams the given fraction of the backup. */
  async function backup(part = 1): Promise<{ whole: Buffer; node: { host: string; port: number } }> {
    const machine = { apply: (n: number) => n, async *snapshot() {}, async restore() {} }
    const members = { id: 'a', bootstrap: [{ id: 'a', address: 'a' }], stateMachine: machine }
    const raft = new RaftNode({ ...members, transport: new MemoryNetwork().transport('a'), ...memoryStorage() })
    await raft.start()
    await raft.propose(1)
    const whole = await buffer(raft.backup())
    await raft.stop()
    server = createServer((_request, response) => {
      response.setHeader('Connection', 'close').end(whole.subarray(0, whole.length * part))
    })
    await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve))
    return { whole, node: { host: '127.0.0.1', port: (server.address() as AddressInfo).port } }
  }
  const { signal } = new AbortController()

  it('atlasctl backup can stream to standard output, and fails with advice to discard the output if the backup is truncated', {
    tags: 'slow',
  }, async () => {
    const { whole, node } = await backup()
    const to = new PassThrough()
    const seen = buffer(to)
    const command = { command: 'backup', file: null, node, force: false } as const
    expect(await fetchBackup(command, signal, to)).toMatchObject({ sizeBytes: whole.length })
    to.end()
    expect(await seen).toEqual(whole)
    server?.close()
    const cut = await backup(0.5)
    await expect(fetchBackup({ ...command, node: cut.node }, signal, new PassThrough().resume())).rejects.toThrow(
      /^no backup was made: .* truncated; discard the partial output;/,
    )
  })

  it.each([
    ['its parent', '.'],
    ['a subfolder', 'node-1/new'],
  ])('a server refuses to start on an empty --data-dir after a restore into %s', { tags: 'slow' }, async (_, wrong) => {
    const file = join(directory, 'state.backup')
    writeFileSync(file, (await backup()).whole)
    const restored = placeOf(join(directory, wrong))
    await restoreFile({ command: 'restore', file, ...restored })
    const own = placeOf(join(directory, 'node-1'))
    const program = fileURLToPath(new URL('../../bin/helios-atlasd.js', import.meta.url))
    const args = [program, '--listen=127.0.0.1:0', '--raft-listen=127.0.0.1:0', `--data-dir=${own.dataDirectory}`]
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })
    expect(stderr).toContain(`restored for 'node-1' into '${restored.raftDirectory}' and never started`)
    expect(status).toBe(1)
    expect(readdirSync(own.raftDirectory)).toEqual([])
    expect(readdirSync(own.dataDirectory)).not.toContain('founding.json')
  })

  it('backup verify accepts an intact file, and rejects a corrupt or missing one', async () => {
    const { whole } = await backup()
    const file = join(directory, 'b')
    writeFileSync(file, whole)
    expect(await verifyBackup(file)).toMatchObject({ sizeBytes: whole.length })
    writeFileSync(file, whole.subarray(0, -1))
    await expect(verifyBackup(file)).rejects.toThrow(/can't be restored: the backup is damaged at byte/)
    await expect(verifyBackup(join(directory, 'none'))).rejects.toThrow(MISSING)
  })
})

describe('startLine', () => {
  it('the server start command that atlasctl suggests matches the command in the guides, including --http', () => {
    expect(startLine(placeOf('./data/new-1'))).toBe(
      'npx helios-atlasd --data-dir ./data/new-1 --raft-node-id node-1 --raft-addr 127.0.0.1:7000 --http 127.0.0.1:8080',
    )
  })

  it('the server start command that atlasctl suggests is shell-quoted, and includes --raft-data-dir and --insecure when they are needed', () => {
    imitatePlatform('linux')
    const place = { ...placeOf("it's here"), raftDirectory: '/log', raft: '10.0.0.1:7000' }
    expect(startLine(place)).toBe(
      "npx helios-atlasd --data-dir 'it'\\''s here' --raft-data-dir /log --raft-node-id node-1 --raft-addr 10.0.0.1:7000 --insecure --http 127.0.0.1:8080",
    )
  })
})
