import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Writable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { createStateMachine, type SnapshotContext, type StateMachine } from 'helios-raft'
import { adminHandler } from 'helios-raft/admin'
import { expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { Collector, helios, heliosInto, heliosUntil } from '../../unit/cli/helios.js'
import { answerOf, command, fileWith, post, ServedNodes, serve, TOKEN } from './served-nodes.js'

const MIB = 1024 * 1024
const newFile = () => join(tempDirectory('admin-'), 'state.backup')

/** A node whose snapshot has `count` chunks of 1 MiB. */
const nodeWith = (count: number, beforeChunk = async () => {}) =>
  ServedNodes.of('a', () => ({
    stateMachine: {
      apply() {},
      async *snapshot() {
        for (let at = 0; at < count; at++) yield beforeChunk().then(() => new Uint8Array(MIB).fill(at))
      },
      async restore() {},
    },
  }))

/** Delays 50 steps of the encoding, as a busy application does: in all, for longer than a timeout of 2 s and its grace. */
const withSlowSteps = (machine: StateMachine<any, any>) => ({
  ...machine,
  concurrentSnapshots: machine.concurrentSnapshots,
  async *snapshot(context: SnapshotContext) {
    let stepCount = 0
    for await (const chunk of machine.snapshot(context) as AsyncIterable<Uint8Array>) {
      if (chunk.length === 0 && stepCount++ < 50) await sleep(100)
      yield chunk
    }
    expect(stepCount).toBeGreaterThanOrEqual(50)
  },
})

it("backup saves a follower's state with every acknowledged write, and replaces a file only with --force", {
  tags: 'slow',
}, async () => {
  const served = await ServedNodes.of('abc')
  const { index } = await served.nodes['a']!.propose(1)
  const file = newFile()
  const { stdout } = await served.run('backup', file, '--json')
  expect(JSON.parse(stdout)).toMatchObject({ file, index, member: expect.stringMatching(/[bc]/) })
  if (has('unixModes')) expect(statSync(file).mode & 0o777).toBe(0o600)

  writeFileSync(file, 'earlier')
  expect(await served.run('backup', file)).toMatchObject({ code: 1, stderr: expect.stringContaining('add --force') })
  expect(readFileSync(file, 'utf8')).toBe('earlier')
  expect(await served.run('backup', dirname(file), '--force')).toMatchObject({ code: 2 })
  expect(await served.run('backup', file, '--force')).toMatchObject({ code: 0 })
  expect(await helios('verify', file)).toMatchObject({ code: 0 })
  expect(readdirSync(dirname(file))).toEqual(['state.backup'])
})

it('backup keeps a file that appears under its name during the download', async () => {
  const file = newFile()
  const served = await nodeWith(1, async () => writeFileSync(file, 'meanwhile'))
  expect(await served.run('backup', file)).toMatchObject({ code: 1 })
  expect(readFileSync(file, 'utf8')).toBe('meanwhile')
})

it.each<[string, number, (bytes: Buffer, response: import('node:http').ServerResponse) => unknown]>([
  ['has a flipped bit', 3, (bytes, response) => response.end(bytes.fill(1, MIB / 2, MIB / 2 + 1))],
  ['is cut short', 3, (bytes, response) => response.end(bytes.subarray(0, -1))],
  ['breaks off', 1, (bytes, response) => response.write(bytes.subarray(0, 999), () => response.destroy())],
  ['stalls', 1, (bytes, response) => response.write(bytes.subarray(0, 999))],
])(
  'a download that %s leaves the earlier backup and no other file, and fails a stream too',
  { tags: 'slow' },
  async (_, exitCode, send) => {
    const node = (await nodeWith(1)).nodes['a']!
    const bytes = await buffer(node.backup())
    const admin = adminHandler(node, { token: TOKEN })
    const endpoint = await serve((request, response) =>
      request.method === 'GET' ? admin(request, response) : send(bytes, response.setHeader('Helios-Node', 'a')),
    )
    const file = fileWith('earlier')
    const { code, stderr } = await command([endpoint], 'backup', file, '--force', '--timeout', '2s')
    expect([code, stderr]).toEqual([exitCode, expect.stringContaining('no backup was saved')])
    expect(stderr).not.toContain('HTTPS')
    expect([readdirSync(dirname(file)), readFileSync(file, 'utf8')]).toEqual([['file'], 'earlier'])
    const streamed = await command([endpoint], 'backup', '-', '--timeout', '2s')
    expect([streamed.code, streamed.stderr]).toEqual([exitCode, expect.stringContaining('not a valid backup')])
  },
)

function backUpTo(stdout: Writable, served: ServedNodes, ...flags: string[]) {
  const args = ['-', ...flags, '--endpoints', served.endpoints['a']!, '--token-file', fileWith(TOKEN)]
  return heliosInto(stdout, 'backup', ...args)
}

it('backup - writes only the backup to standard output, and waits for a reader that pauses beyond --timeout', {
  tags: 'slow',
}, async () => {
  const chunks: Buffer[] = []
  const stdout = new Writable({
    write(chunk: Buffer, _encoding, done) {
      // Longer than the timeout and the grace periods of both sides.
      if (chunks.push(chunk) === 1) setTimeout(done, 4_500)
      else done()
    },
  })
  const outcome = await backUpTo(stdout, await nodeWith(32), '--timeout', '2s')
  const bytes = Buffer.concat(chunks)
  expect(outcome).toEqual({ code: 0, stderr: expect.stringContaining(`, ${bytes.length} bytes`) })
  expect(await helios('verify', fileWith(bytes))).toMatchObject({ code: 0 })
})

it.each([
  ['EPIPE', 'the program that reads standard output has ended'],
  ['ENOSPC', "standard output can't be written on this machine (ENOSPC)"],
])('backup - fails if its output fails with %s', async (code, problem) => {
  const error = Object.assign(new Error(code), { code, syscall: 'write' })
  const stdout = new Writable({ write: (_chunk, _encoding, done) => done(error) })
  expect(await backUpTo(stdout, await nodeWith(1))).toEqual({ code: 1, stderr: expect.stringContaining(problem) })
})

it('backup - refuses a terminal and --json', async () => {
  const served = await nodeWith(1)
  const stdout = new Collector()
  expect(await backUpTo(stdout, served, '--json')).toMatchObject({ code: 2 })
  expect(await backUpTo(Object.assign(stdout, { isTTY: true }), served)).toMatchObject({ code: 2 })
  expect(stdout.text).toBe('')
})

it("a backup whose member dies before it answers points to the node's log", async () => {
  const admin = adminHandler((await nodeWith(1)).nodes['a']!, { token: TOKEN })
  const endpoint = await serve((request, response) =>
    request.method === 'GET' ? admin(request, response) : response.destroy(),
  )
  const { stderr } = await command([endpoint], 'backup', newFile())
  expect(stderr).toMatch(/the connection broke before the answer was complete: see the node's log\n$/)
})

it('backup outlasts --timeout while the member is writing its snapshot, and shows that progress', {
  tags: 'slow',
}, async () => {
  // Longer in all than the timeout and the grace periods of both sides.
  const served = await nodeWith(50, () => sleep(100))
  const outcome = await served.run('backup', newFile(), '--timeout', '2s')
  expect(outcome).toMatchObject({ code: 0, stderr: expect.stringContaining('writing a snapshot') })
})

it.each(['backup', 'snapshot'] as const)(
  '%s outlasts --timeout while a state with concurrentSnapshots is encoded, and shows that',
  { tags: 'slow' },
  async (name) => {
    const records = new Map(Array.from({ length: 4_000 }, (_, at) => [at, `${at}`.padEnd(1_000)]))
    const machine = createStateMachine({ initialState: { records }, apply() {}, concurrentSnapshots: true })
    const served = await ServedNodes.of('a', () => ({ stateMachine: withSlowSteps(machine) }))
    const outcome = await served.run(name, ...(name === 'backup' ? [newFile()] : []), '--timeout', '2s')
    expect(outcome).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/writing a snapshot, encoding the state \(step \d+\)/),
    })
  },
)

it.each(['backup', 'snapshot'] as const)('%s gives up on a snapshot that hangs', { tags: 'slow' }, async (name) => {
  const served = await nodeWith(1, () => new Promise(() => {}))
  const outcome = await served.run(name, ...(name === 'backup' ? [newFile()] : []), '--timeout', '2s')
  expect(outcome).toMatchObject({ code: 1, stderr: expect.stringContaining(`${name} made no progress for 2000 ms`) })
})

it('a member without a leader answers a backup with the reason', { tags: 'slow' }, async () => {
  const served = await ServedNodes.of('ab')
  await served.nodes['a']!.stop({ transferMs: 0 })
  await served.nodes['b']!.waitFor(({ leader }) => leader === null)
  const { error } = await answerOf(post(served.endpoints['b']!, 'backup', { timeoutMs: 1 }))
  expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', message: expect.stringContaining('No leader is known') })
  const { stderr } = await served.run('backup', newFile(), '--member', 'b', '--timeout', '2s')
  expect(stderr).toMatch(/No leader is known.*\(RAFT_TIMEOUT\)\n$/)
})

it('the handler reads a backup only as fast as its client, runs one at a time, and ends it when the client leaves', {
  tags: 'slow',
}, async () => {
  const served = await nodeWith(64)
  const node = served.nodes['a']!
  const endpoint = served.endpoints['a']!
  const backup = node.backup.bind(node)
  let readBytes = 0
  node.backup = async function* (options) {
    for await (const chunk of backup(options)) {
      readBytes += chunk.length
      yield chunk
    }
  }
  const unread = await post(endpoint, 'backup')
  expect(await answerOf(post(endpoint, 'backup'))).toMatchObject({ http: 429, error: { code: 'RAFT_OVERLOADED' } })
  await node.propose(1)
  await unread.body!.cancel()
  await poll(() => served.warnings.some(({ reason }) => reason === 'the caller has left'))
  expect(readBytes).toBeLessThan(32 * MIB)
  expect(await served.run('backup', newFile())).toMatchObject({ code: 0 })
})

it('a client that stops reading loses its backup at the deadline, and sees that it is incomplete', {
  tags: 'slow',
}, async () => {
  const served = await nodeWith(64)
  await served.nodes['a']!.takeSnapshot()
  const unread = await post(served.endpoints['a']!, 'backup', { timeoutMs: 500 })
  await poll(() => served.warnings.some(({ reason }) => String(reason).includes('made no progress')))
  await expect(unread.arrayBuffer()).rejects.toThrow()
  expect(await served.run('backup', newFile())).toMatchObject({ code: 0 })
})

it('a client whose socket stays full for longer than its timeout still gets its backup', { tags: 'slow' }, async () => {
  const served = await nodeWith(64)
  await served.nodes['a']!.takeSnapshot()
  const response = await post(served.endpoints['a']!, 'backup', { timeoutMs: 2_000 })
  // As behind a slow tunnel. Longer than the timeout and its grace period.
  await sleep(4_000)
  expect((await response.arrayBuffer()).byteLength).toBeGreaterThan(64 * MIB)
})

it('backup names the file that this machine fails to write, and asks the member for nothing', async () => {
  const served = await nodeWith(1)
  const file = join(newFile(), 'missing')
  const { code, stderr } = await served.run('backup', file)
  expect([code, stderr]).toEqual([1, expect.stringContaining(`'${file}' can't be written on this machine (ENOENT)`)])
  expect(served.warnings.filter(({ message }) => message === 'Admin call')).toEqual([])
})

it('an interrupted backup leaves no file', async () => {
  const abort = new AbortController()
  const served = await nodeWith(2, async () => abort.abort())
  const file = newFile()
  const args = [file, '--endpoints', served.endpoints['a']!, '--token-file', fileWith(TOKEN)]
  expect(await heliosUntil(abort.signal, 'backup', ...args)).toMatchObject({ code: 130 })
  expect([existsSync(file), readdirSync(dirname(file))]).toEqual([false, []])
})
