// Another program destroys the log files of all members together, on real directories.
// @module-tag slow
import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type Logger, MemoryNetwork, RaftNode, type RaftNodeOptions } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Counter } from '../../support/counter.js'
import { has } from '../../support/facilities.js'
import {
  destroyLogFiles,
  JOURNAL_COPIES,
  LOG_FILE_FAULTS,
  type LogFileFault,
  logFilesIn,
} from '../../support/log-file-faults.js'
import { poll } from '../../support/poll.mjs'
import { recordWarnings } from '../../support/process-warnings.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { bySize } from '../../support/test-size.js'

const STORES = { level: levelStorage, wal: walStorage }
type Store = keyof typeof STORES

const IDS = ['a', 'b', 'c']
const LOST = /Another program deleted, rotated or truncated .*ake a backup/
const PATIENT = { timeoutMs: 60_000 }

interface Setup<Machine> {
  readonly store: Store
  readonly machine: () => Machine
  readonly ids?: readonly string[]
  readonly hasLogger?: boolean
}

async function start<Machine extends object>(
  root: string,
  { store, machine, ids = IDS, hasLogger = true }: Setup<Machine>,
) {
  const network = new MemoryNetwork()
  const members = ids.map((id) => {
    const reports: string[] = []
    const warn: Logger['warn'] = (_, text) => void (LOST.test(text) && reports.push(text))
    const stateMachine = machine()
    const node = new RaftNode({
      id,
      bootstrap: ids.map((member) => ({ id: member, address: member })),
      stateMachine,
      transport: network.transport(id),
      electionTimeoutMs: 300,
      heartbeatIntervalMs: 50,
      ...(hasLogger && { logger: { debug() {}, info() {}, warn, error() {} } }),
      ...STORES[store]({ directory: join(root, id) }),
    } as RaftNodeOptions<number, number>)
    onTestFinished(() => node.stop())
    return { node, machine: stateMachine, reports }
  })
  await Promise.all(members.map(({ node }) => node.start()))
  await Promise.all(members.map(({ node }) => node.ready(PATIENT)))
  return members
}

/** Returns a copy of running members' directories, which is what a crash of all of them would leave. */
function afterCrash(root: string): string {
  const copy = tempDirectory('helios-crashed-')
  copyFolder(root, copy)
  return copy
}

/** Copies synchronously, so that the running nodes change nothing meanwhile. */
function copyFolder(from: string, to: string): void {
  mkdirSync(to, { recursive: true })
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    // Leave out the locks, whose owner is still alive.
    if (/^(owner|lock)-/.test(entry.name)) continue
    const copy = entry.isDirectory() ? copyFolder : copyFileSync
    copy(join(from, entry.name), join(to, entry.name))
  }
}

/** Whether the node has warned, and has taken the snapshot that the warning names, if any. */
function hasSaved(node: RaftNode<number, number>, report: string | undefined): boolean {
  return report !== undefined && node.status().snapshotIndex >= Number(/index (\d+)/.exec(report)?.[1] ?? 0)
}

const CASES = bySize<[Store, LogFileFault][]>({
  standard: [
    ['level', 'rotated'],
    ['wal', 'deleted'],
  ],
  full: (['level', 'wal'] as const).flatMap((store) =>
    (['deleted', 'rotated', 'truncated'] as const).map((fault): [Store, LogFileFault] => [store, fault]),
  ),
})

describe.runIf(has('openFileChanges'))('a lost log file', () => {
  test.each(CASES)(
    'three members with %sStorage whose log files are %s warn, keep running, and have all writes and their terms after a crash',
    async (store, fault) => {
      const root = tempDirectory('helios-lost-')
      const setup = { store, machine: () => new Counter() }
      const members = await start(root, setup)
      const session = await members[0]!.node.openSession(PATIENT)
      await session.propose(1, PATIENT)

      destroyLogFiles(root, fault)
      await poll(
        async () => {
          await session.propose(1, PATIENT)
          return members.every(({ node, reports }) => hasSaved(node, reports[0]))
        },
        { retryOnError: false, intervalMs: 50, ...PATIENT },
      )
      const { result: total, index, term } = await session.propose(1, PATIENT)
      // A member writes this entry only after its flush.
      await poll(() => members.every(({ node }) => node.status().persistedIndex >= index), PATIENT)
      expect(members.map(({ reports }) => reports.length)).toEqual([1, 1, 1])

      const crashed = afterCrash(root)
      await Promise.all(members.map(({ node }) => node.stop()))
      const restarted = await start(crashed, setup)
      expect(restarted.map(({ machine }) => machine.total)).toEqual([total, total, total])
      for (const { node } of restarted) expect(node.status().currentTerm).toBeGreaterThan(term)
    },
  )

  test('an idle node with walStorage and no logger prints the warning, and retries a snapshot that fails', async () => {
    const printed = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(() => printed.mockRestore())
    const root = tempDirectory('helios-lost-')
    const setup = { store: 'wal', machine: () => new Counter(), ids: ['a'], hasLogger: false } as const
    const { node, machine } = (await start(root, setup))[0]!
    const { index } = await node.propose(7)
    vi.spyOn(machine, 'snapshot').mockImplementationOnce(() => {
      throw new Error('not now')
    })

    destroyLogFiles(root, 'truncated')
    await poll(() => node.status().snapshotIndex >= index, PATIENT)
    expect(printed.mock.calls.flat()).toEqual([expect.stringMatching(LOST), expect.stringContaining('Snapshot failed')])
    await node.stop()
    expect((await start(root, setup))[0]!.machine.total).toBe(7)
  })

  test.each([
    ['deleted', LOG_FILE_FAULTS.deleted],
    ['overwritten by a copy', JOURNAL_COPIES['overwritten by a copy']],
  ])(
    'three members with walStorage keep all writes if their log files are %s just before they stop',
    async (_, fault) => {
      const root = tempDirectory('helios-lost-')
      const setup = { store: 'wal', machine: () => new Counter() } as const
      const members = await start(root, setup)
      for (const path of logFilesIn(root)) fault(path)
      for (let count = 0; count < 8; count++) await members[0]!.node.propose(1, PATIENT)
      await Promise.all(members.map(({ node }) => node.stop()))
      expect(members.map(({ reports }) => reports.length)).toEqual([1, 1, 1])
      expect((await start(root, setup)).map(({ machine }) => machine.total)).toEqual([8, 8, 8])
    },
  )

  test('a node whose directory is removed before its stop reports the lost log file once', async () => {
    const root = tempDirectory('helios-lost-')
    const { node, reports } = (await start(root, { store: 'wal', machine: () => new Counter(), ids: ['a'] }))[0]!
    await node.propose(1, PATIENT)
    rmSync(join(root, 'a'), { recursive: true })
    await node.stop()
    expect(reports).toHaveLength(1)
  })

  test('a LevelState and its log keep all keys if their journals are rotated just before a clean stop', async () => {
    const warnings = recordWarnings()
    const root = tempDirectory('helios-lost-')
    const open = async () => {
      const member = (await start(root, { store: 'level', machine: () => new LevelState(), ids: ['a'] }))[0]!
      return { ...member, db: new ReplicatedLevel({ node: member.node, machine: member.machine }, 'db') }
    }
    await open().then(({ node }) => node.stop())
    const { node, db, reports } = await open()
    await db.put('key', 'value')
    await node.takeSnapshot()

    const paths = destroyLogFiles(root, 'rotated')
    await node.stop()
    expect([paths.filter(existsSync), reports.length, warnings]).toEqual([[], 1, [expect.stringMatching(LOST)]])
    expect(await (await open()).db.get('key')).toBe('value')
  })

  test('a LevelState that has only been read since its start reports a deleted journal, and starts again', async () => {
    const warnings = recordWarnings()
    const root = tempDirectory('helios-lost-')
    const open = async () => {
      const { node, machine } = (await start(root, { store: 'wal', machine: () => new LevelState(), ids: ['a'] }))[0]!
      return { node, db: new ReplicatedLevel({ node, machine }, 'db') }
    }
    const first = await open()
    await first.db.put('key', 'value')
    await first.node.takeSnapshot()
    await first.node.stop()
    const { node, db } = await open()
    expect(await db.get('key')).toBe('value')

    destroyLogFiles(join(root, 'a', 'states'), 'deleted')
    await poll(() => warnings.length > 0)
    await node.stop()
    expect(warnings).toEqual([expect.stringMatching(LOST)])
    expect(await (await open()).db.get('key')).toBe('value')
  })
})
