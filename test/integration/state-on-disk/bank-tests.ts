// The tests that both banks of examples/state-on-disk must pass: the `StateDisk` contract, and cluster operations on
// real files.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import * as fc from 'fast-check'
import {
  consoleLogger,
  MemoryNetwork,
  RaftNode,
  type RaftNodeOptions,
  recoverCluster,
  restoreBackup,
  type StateMachine,
} from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import type { Command, Result } from '../../../examples/state-on-disk/src/bank.js'
import { tempDirectory } from '../../support/temp-directory.js'

type Bank = StateMachine<Command, Result> & { balance(name: string): number }

/** A timeout that no call should reach, however busy the machine is. */
export const PATIENT = { timeoutMs: 60_000 }
const PROGRAM = fileURLToPath(new URL('../../../examples/state-on-disk/dist/main.js', import.meta.url))

const NAMES = ['ann', 'bob', 'cid', 'no name']
const account = fc.constantFrom(...NAMES)
const amount = fc.integer({ min: -1, max: 9 })
const command: fc.Arbitrary<Command> = fc.oneof(
  fc.record({ type: fc.constant('deposit' as const), to: account, amount }),
  fc.record({ type: fc.constant('transfer' as const), from: account, to: account, amount }),
)

export const deposit = (to: string, amount: number): Command => ({ type: 'deposit', to, amount })
const memberOf = (id: string) => ({ id, address: id })

/** Creates nodes with real files on an in-memory network. The nodes are stopped when the test ends. */
export function clusterOf<B extends Bank>(create: () => B) {
  const root = tempDirectory()
  const network = new MemoryNetwork()
  const storageOf = (id: string) => walStorage({ directory: join(root, id) })
  async function start(id: string, options: Partial<RaftNodeOptions<Command, Result>> = {}) {
    const bank = create()
    const node = new RaftNode<Command, Result>({
      id,
      stateMachine: bank,
      transport: network.transport(id),
      logger: consoleLogger('silent'),
      snapshot: { trailingEntries: 0 },
      ...storageOf(id),
      ...options,
    })
    onTestFinished(() => node.stop())
    await node.start()
    const balance = async (name: string) => (await node.read(() => bank.balance(name), PATIENT)).value
    return { node, bank, balance }
  }
  async function startAll(ids: readonly string[]) {
    const members = await Promise.all(ids.map((id) => start(id, { bootstrap: ids.map(memberOf) })))
    await Promise.all(members.map(({ node }) => node.ready(PATIENT)))
    return members
  }
  return { root, storageOf, start, startAll }
}

export function testBank(database: 'level' | 'sqlite', create: () => Bank): void {
  const digest = (bank: Bank) => NAMES.map((name) => bank.balance(name))
  void testStateMachine(create, { command, digest, seed: 1, numRuns: 10 }, it)

  it('the state-on-disk example keeps its balance across a restart', async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, database])
    expect(stdout).toBe('ann has 100\nrestarting\nann has 200\n')
  })

  it('after all three nodes of the example bank restart, no command runs twice and a retry gets its original answer', async () => {
    const { startAll } = clusterOf(create)
    const before = await startAll(['a', 'b', 'c'])
    const session = await before[0]!.node.openSession(PATIENT)
    const first = await session.propose(deposit('ann', 100), { sequence: 1, ...PATIENT })
    expect(first.result).toEqual({ balance: 100 })
    for (const { balance } of before) expect(await balance('ann')).toBe(100)
    await Promise.all(before.map(({ node }) => node.stop()))

    const after = await startAll(['a', 'b', 'c'])
    const resumed = await after[1]!.node.openSession({ id: session.id, openedAt: session.openedAt, ...PATIENT })
    expect(await resumed.propose(deposit('ann', 100), { sequence: 1, ...PATIENT })).toEqual(first)
    for (const { balance } of after) expect(await balance('ann')).toBe(100)
  })

  it('a follower of the example bank joins through a snapshot, and still has the balances after a restart', async () => {
    const { start, startAll } = clusterOf(create)
    const initialMembers = await startAll(['a', 'b'])
    const session = await initialMembers[0]!.node.openSession(PATIENT)
    // Create more accounts than fit in one snapshot page of either bank.
    const names = Array.from({ length: 5_000 }, (_, at) => `account-${at}`)
    await Promise.all(names.map((name, at) => session.propose(deposit(name, at + 1), PATIENT)))
    for (const { node, balance } of initialMembers) {
      await balance('ann')
      await node.takeSnapshot(PATIENT)
      await node.waitFor(({ firstIndex }) => firstIndex > 1, PATIENT)
    }

    const newcomer = create()
    const restored: number[] = []
    const restore = newcomer.restore.bind(newcomer)
    newcomer.restore = (chunks, meta) => restore(chunks, meta).then(() => void restored.push(meta.lastIncludedIndex))
    const joining = await start('c', { stateMachine: newcomer })
    await initialMembers[0]!.node.addMember(memberOf('c'), PATIENT)
    const { index } = await session.propose({ type: 'transfer', from: 'account-9', to: 'ann', amount: 10 }, PATIENT)
    await joining.node.waitFor(({ lastApplied }) => lastApplied >= index, PATIENT)
    expect(restored).not.toEqual([])
    await joining.node.stop()

    const { bank, balance } = await start('c')
    expect(await balance('ann')).toBe(10)
    expect(names.map((name) => bank.balance(name))).toEqual(names.map((_, at) => (at === 9 ? 0 : at + 1)))
  })

  it("a backup of the example bank's three-node cluster restores its balances", async () => {
    const { start, startAll, storageOf } = clusterOf(create)
    const members = await startAll(['a', 'b', 'c'])
    await (await members[0]!.node.openSession(PATIENT)).propose(deposit('ann', 100), PATIENT)

    await restoreBackup({ ...storageOf('new'), member: memberOf('new'), backup: members[1]!.node.backup(PATIENT) })
    await Promise.all(members.map(({ node }) => node.stop()))

    expect(await (await start('new')).balance('ann')).toBe(100)
  })

  it('one survivor of three continues alone after recoverCluster has checked its state', async () => {
    const { start, startAll, storageOf } = clusterOf(create)
    const members = await startAll(['a', 'b', 'c'])
    await (await members[0]!.node.openSession(PATIENT)).propose(deposit('ann', 100), PATIENT)
    await members[0]!.node.takeSnapshot(PATIENT)
    await Promise.all(members.map(({ node }) => node.stop()))

    await recoverCluster({ ...storageOf('a'), member: memberOf('a'), stateMachine: create() })

    expect(await (await start('a')).balance('ann')).toBe(100)
  })
}
