// A rolling deployment of a LevelState's first `execute` stops no process.
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { LevelState } from '../../../src/abstract-level/index.js'
import type { ApplyContext, Logger, Member, RaftStatus } from '../../../src/index.js'
import { combine, MemoryNetwork, RaftNode } from '../../../src/index.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { errorOf } from '../../support/test-cluster.js'

const CALL = { timeoutMs: 20_000 }
const IDS = ['a', 'b', 'c']
const FULL = { note: 'x'.repeat(1_020) }

class WithCommands extends LevelState<string, number | undefined> {
  protected override execute(_command: string, _transaction: unknown, { version }: ApplyContext) {
    return version
  }
}

const marked = ({ configuration }: RaftStatus): string =>
  configuration.members
    .flatMap(({ id, metadata }) => ((metadata?.['helios.noCommands'] ?? metadata?.['']) === undefined ? [] : id))
    .join()

/** @param State - the program of all members; null to start none */
async function startCluster(
  State: typeof LevelState<any, any> | null,
  isCombined = false,
  metadata?: Member['metadata'],
) {
  const network = new MemoryNetwork()
  const directory = tempDirectory()
  const nodes = new Map<string, RaftNode<any, unknown>>()
  const node = (id: string) => nodes.get(id)!
  const warnings: string[] = []
  const logger: Logger = { debug() {}, info() {}, warn: (_, text) => void warnings.push(text), error() {} }
  const run = async (id: string, Program: typeof LevelState<any, any>) => {
    await nodes.get(id)?.stop()
    // The second part never gets an `execute`, which must not hold back the first one's commands.
    const stateMachine = isCombined ? combine({ data: new Program(), other: new LevelState() }) : new Program()
    const bootstrap = IDS.includes(id) ? IDS.map((each) => ({ id: each, address: each, metadata })) : undefined
    const made = new RaftNode<any, unknown>({
      id,
      bootstrap,
      stateMachine,
      logger,
      transport: network.transport(id),
      ...walStorage({ directory: join(directory, id) }),
    })
    onTestFinished(() => made.stop({ transferMs: 0 }))
    nodes.set(id, made)
    await made.start()
  }
  if (State !== null) await Promise.all(IDS.map((id) => run(id, State)))
  if (State === LevelState) for (const id of IDS) await node(id).waitFor((status) => marked(status) === 'a,b,c', CALL)
  const propose = (id: string) => node(id).propose(isCombined ? { part: 'data', command: 'take' } : 'take', CALL)
  const heldBackBy = (id: string, members: string) =>
    node(id).waitFor(({ ready, stateVersion }) => ready && stateVersion?.heldBackBy.join() === members, CALL)
  return { node, run, propose, heldBackBy, warnings }
}

describe("a LevelState's first execute", () => {
  it.each([
    ['a', 'no', undefined],
    ['b', 'no', undefined],
    ['a', 'full', FULL],
  ])(
    'a command that is proposed while a cluster forms is refused if only %s has execute, with %s metadata',
    async (id, _, metadata) => {
      const { run, propose } = await startCluster(null, false, metadata)
      await run(id, WithCommands)
      const refusal = errorOf(propose(id))
      await Promise.all(IDS.filter((other) => other !== id).map((other) => run(other, LevelState)))
      expect(await refusal).toMatchObject({ code: 'RAFT_VERSION', retryable: true })
    },
  )

  it.each([
    ['a lone LevelState', false],
    ['a part of combine', true],
  ])(
    'the first command of %s is refused until every member has execute, and is then applied by version 1',
    async (_name, isCombined) => {
      const { node, run, propose, heldBackBy } = await startCluster(LevelState, isCombined)
      await run('b', WithCommands)
      const error = await errorOf(propose('b'))
      expect(error).toMatchObject({ code: 'RAFT_VERSION', retryable: true })
      expect(error.message).toContain(
        `${isCombined ? "part 'data': " : ''}the LevelState has no \`execute\` on 'a', 'c' yet`,
      )
      await run('a', WithCommands)
      await node('c').stop()
      await heldBackBy('b', 'c')
      await expect(propose('b')).rejects.toThrow("on 'c' yet")
      await run('c', WithCommands)
      await heldBackBy('b', '')
      expect((await propose('b')).result).toBe(1)
    },
  )

  it('a member that is rolled back to a program without execute blocks the first command of a LevelState again', async () => {
    const { node, run, propose, heldBackBy } = await startCluster(WithCommands)
    await node('b').ready(CALL)
    await run('c', LevelState)
    await heldBackBy('b', 'c')
    await expect(propose('b')).rejects.toThrow("on 'c' yet")
  })

  it.each([
    ['a lone LevelState', false],
    ['a part of combine', true],
  ])('members with full metadata hold back the first command of %s, until they have execute', async (_, isCombined) => {
    const { node, run, propose, heldBackBy } = await startCluster(LevelState, isCombined, FULL)
    await node('b').updateMember('a', { metadata: FULL }, CALL)
    expect(node('b').status().configuration.members[0]!.metadata).toEqual({ ...FULL, '': '' })
    await run('b', WithCommands)
    await expect(propose('b')).rejects.toThrow("on 'a', 'c' yet")
    for (const id of ['a', 'c']) await run(id, WithCommands)
    for (const id of IDS) {
      await heldBackBy(id, '')
      expect((await propose(id)).result).toBe(1)
    }
  })

  it("the leader warns if the application's metadata leaves no way to mark a member that has no execute", async () => {
    const { node, run, warnings } = await startCluster(WithCommands)
    await node('b').updateMember('c', { metadata: { '': 'x'.repeat(1_024) } }, CALL)
    await run('c', LevelState)
    await vi.waitFor(() => expect(warnings).toContainEqual(expect.stringContaining('no space for a tag')), 20_000)
    expect(node('b').status().configuration.members[2]!.metadata).toEqual({ '': 'x'.repeat(1_024) })
  })

  it('LevelState.validate runs once for a command that is proposed before its node is ready', async () => {
    let count = 0
    class Counting extends WithCommands {
      protected override validate(): void {
        count += 1
      }
    }
    const { propose } = await startCluster(Counting, true)
    await propose('b')
    expect(count).toBe(1)
  })

  it("a new member's command that is proposed before it knows the other members is refused if they have no execute", async () => {
    const { node, run, propose } = await startCluster(LevelState)
    await run('d', WithCommands)
    const refused = errorOf(propose('d'))
    await node('a').addMember({ id: 'd', address: 'd', suffrage: 'learner' }, CALL)
    expect((await refused).message).toContain("on 'a', 'b', 'c' yet")
  })

  it('a cluster that has always had execute stays at version 1, and takes commands after a restart while a member is down', async () => {
    const { node, run, propose } = await startCluster(WithCommands)
    await Promise.all(IDS.map((id) => node(id).ready(CALL)))
    await node('c').stop()
    await run('b', WithCommands)
    expect((await propose('b')).result).toBe(1)
    const status = node('b').status()
    expect([status.configuration.stateVersion, marked(status)]).toEqual([undefined, ''])
  })

  it('a member that is rolled back to a program without execute after the first command does not block the commands of the other members', async () => {
    const { node, run, propose, heldBackBy } = await startCluster(WithCommands)
    await propose('b')
    await node('c').stop()
    await node('b').updateMember('c', { metadata: { 'helios.noCommands': 'main' } }, CALL)
    await heldBackBy('b', 'c')
    expect((await propose('b')).result).toBe(1)
    await run('c', WithCommands)
    await heldBackBy('b', '')
  })
})
