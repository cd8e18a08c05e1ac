// Writes that fill several log entries: how many are in flight, and that they keep their order.
import { MemoryNetwork, RaftError, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { expect, it, onTestFinished } from 'vitest'
import { walStorage } from '../../../src/stores/wal/index.js'
import { SILENT } from '../../support/fake-runtime.js'
import { lower, smallDriver, turn } from '../../support/level-driver.js'
import { tempDirectory } from '../../support/temp-directory.js'

/** Two of these fill a log entry of `smallDriver`. */
const valueOf = (count: number) => String(count).padStart(250, '0')

/** Overwrites one key `count` times, and returns each write's error code, or 'ok'. */
function overwrite(db: ReplicatedLevel, count: number): Promise<string[]> {
  const writes = Array.from({ length: count }, (_, at) => db.put('key', valueOf(at)))
  return Promise.all(writes.map((write) => write.then(() => 'ok').catch(({ code }) => code)))
}

it.each([
  ['up to four log entries in flight through a session', true, [1, 4, 4, 1]],
  ["one log entry in flight through the application's own propose", false, Array(10).fill(1)],
])('a ReplicatedLevel has %s', async (_, keepsOrder, expected) => {
  const driver = Object.assign(await smallDriver(), { keepsOrder })
  const rounds: number[] = []
  let answered: Promise<unknown> | null = null
  driver.beforeProposal = () => {
    if (answered === null) rounds.push(0)
    rounds[rounds.length - 1]! += 1
    return (answered ??= turn().then(() => (answered = null)))
  }
  const db = driver.level()
  expect(new Set(await overwrite(db, 20))).toEqual(new Set(['ok']))
  expect(rounds).toEqual(expected)
  expect(await db.get('key')).toBe(valueOf(19))
})

it('a ReplicatedLevel resends all log entries of a round in order when a new leader refuses them as too large', async () => {
  const driver = Object.assign(await smallDriver(), { keepsOrder: true })
  const db = driver.level()
  await overwrite(db, 2)
  driver.commandBytes = 400
  expect(new Set(await overwrite(db, 8))).toEqual(new Set(['ok']))
  expect(await db.get('key')).toBe(valueOf(7))
})

it('a ReplicatedLevel rejects the writes of a refused log entry if a later one could not be withdrawn in time', async () => {
  const driver = Object.assign(await smallDriver(), { keepsOrder: true })
  const db = driver.level()
  await overwrite(db, 2)
  driver.commandBytes = 400
  expect(await overwrite(db, 3)).toEqual(['LEVEL_TOO_LARGE', 'LEVEL_TOO_LARGE', 'ok'])
  expect(await db.get('key')).toBe(valueOf(2))
})

it('every write of a round that timed out has an unknown outcome, and the queued ones are rejected', async () => {
  const driver = Object.assign(await smallDriver(), { keepsOrder: true })
  const db = driver.level()
  await overwrite(db, 2)
  driver.beforeProposal = () => Promise.reject(new RaftError('RAFT_TIMEOUT', 'too late', { outcome: 'unknown' }))
  const writes = Array.from({ length: 10 }, (_, at) => db.put('key', valueOf(at)).catch(({ outcome }) => outcome))
  expect(await Promise.all(writes)).toEqual([...Array(8).fill('unknown'), 'rejected', 'rejected'])
})

it('a ReplicatedLevel applies no small write that was queued behind one for which the node has no capacity', {
  tags: 'slow',
}, async () => {
  lower('groupBytes', 10_000)
  const machine = new LevelState()
  const node = new RaftNode<any, any>({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: machine,
    logger: SILENT,
    ...walStorage({ directory: tempDirectory() }),
    transport: new MemoryNetwork().transport('a'),
    limits: { commandBytes: 16_000, uncommittedBytes: 27_000 },
  })
  onTestFinished(() => node.stop())
  await node.start()
  const db = new ReplicatedLevel({ node, machine }, 'db')
  const put = (key: string, length: number) => db.put(key, 'x'.repeat(length)).catch(({ code }) => code)
  await put('a', 9_900)
  const results = await Promise.all([put('b', 9_900), put('c', 9_900), put('d', 9_900), put('marker', 500)])
  expect(results).toEqual([undefined, undefined, 'LEVEL_OVERLOADED', 'LEVEL_OVERLOADED'])
  expect(await db.keys().all()).toEqual(['a', 'b', 'c'])
})
