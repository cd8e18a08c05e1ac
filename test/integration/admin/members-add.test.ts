// `members add` runs for as long as the new member really catches up, and no longer.
// @module-tag slow
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Clock, createStateMachine, memoryStorage, type RaftStorage, type StateMachine } from 'helios-raft'
import { expect, it, vi } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { SlowState } from '../../support/slow-snapshots.js'
import { command, ServedNodes } from './served-nodes.js'

const CHUNK_BYTES = 10_000
const CHUNK_COUNT = 50
/** For each chunk. Together they take longer than a timeout of 2 s and the grace periods of both sides. */
const SLOW_MS = 100

const realClock: Clock = {
  now: () => performance.now(),
  wallTime: Date.now,
  schedule(atMs, fire) {
    const timer = setTimeout(fire, atMs - performance.now())
    return { cancel: () => clearTimeout(timer) }
  },
}

const largeState = (): StateMachine<unknown, void> => ({
  apply() {},
  async *snapshot() {
    yield new Uint8Array(CHUNK_COUNT * CHUNK_BYTES)
  },
  async restore(chunks) {
    for await (const _ of chunks);
  },
})

/** Starts a cluster in which a new member needs a snapshot. */
async function compacted(
  stateMachine: () => StateMachine<unknown, void> = largeState,
  storage: () => RaftStorage = memoryStorage,
): Promise<ServedNodes> {
  const limits = { snapshotChunkBytes: CHUNK_BYTES }
  const served = await ServedNodes.of('abc', () => ({ stateMachine: stateMachine(), limits, ...storage() }))
  await served.nodes['a']!.propose(1)
  expect(await served.run('snapshot', '--compact')).toMatchObject({ code: 0 })
  return served
}

/** Returns a storage that reads its snapshots slowly, and so sends them slowly. */
function slowlyReadStorage(): RaftStorage {
  const storage = memoryStorage()
  const latest = storage.snapshotStore.latest.bind(storage.snapshotStore)
  storage.snapshotStore.latest = async () => {
    const stored = await latest()
    if (stored === null) return null
    const { meta, sizeBytes, digest } = stored
    async function* read(offset?: number): AsyncGenerator<Uint8Array> {
      const bytes = await buffer(stored!.read(offset))
      for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield sleep(SLOW_MS, bytes.subarray(at, at + CHUNK_BYTES))
    }
    return { meta, sizeBytes, digest, read }
  }
  return storage
}

const addThrough = (served: ServedNodes, id: string, timeout = '2s') =>
  command([served.endpoints[id]!], 'members', 'add', 'd=d', '--timeout', timeout)

it.each([
  ['the leader', 'a', "It answers, but stores nothing new: see the log of 'd'"],
  ['a follower', 'b', "See the log of 'd'"],
])(
  'through %s, members add gives up on a member that refuses each snapshot, and releases the change',
  async (_, id, advice) => {
    const served = await compacted()
    const storage = memoryStorage()
    const create = vi.spyOn(storage.snapshotStore, 'create').mockRejectedValue(new Error('the disk is full'))
    await served.start('d', { stateMachine: largeState(), ...storage })
    const { code, stderr } = await addThrough(served, id)
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/no progress for 2000 ms\. 'd' has 0 of \d+ entries, and stays a learner/),
    ])
    expect(stderr).toContain(advice)
    expect(create).toHaveBeenCalled()
    expect(await served.run('members', 'update', 'c', '--metadata', 'x=1')).toMatchObject({ code: 0 })
    expect(served.members).toBe('a:voter b:voter c:voter d:learner')
  },
)

it('members add gives up on a silent member before the leader does, and points to its address', async () => {
  const served = await ServedNodes.of('a', () => ({ electionTimeoutMs: 60_000 }))
  const { code, stderr } = await addThrough(served, 'a')
  expect([code, stderr]).toEqual([1, expect.stringMatching(/It doesn't answer: .* members update/)])
})

it.each([
  ['the leader', 'a'],
  ['a follower', 'b'],
])('through %s, members add outlasts --timeout while the member receives a snapshot', async (_, id) => {
  const served = await compacted(largeState, slowlyReadStorage)
  await served.start('d', { stateMachine: largeState() })
  const { code, stderr } = await addThrough(served, id)
  expect(code, stderr).toBe(0)
  expect(served.members).toBe('a:voter b:voter c:voter d:voter')
})

it('members add outlasts --timeout while the leader encodes a snapshot for the member, and shows that', async () => {
  const states: SlowState[] = []
  const served = await compacted(() => states[states.push(new SlowState(realClock)) - 1]!)
  const [leaderState] = states
  leaderState!.encodingSteps = CHUNK_COUNT
  leaderState!.takesMs.snapshot = SLOW_MS
  await served.start('d', { stateMachine: new SlowState(realClock) })
  expect(await addThrough(served, 'a')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('preparing a snapshot, encoding the state'),
  })
})

it('members add says that a restore needs a longer timeout, with which it succeeds; another change waits for it', async () => {
  const served = await compacted()
  const restored = Promise.withResolvers<void>()
  const stateMachine = largeState()
  const restore: typeof stateMachine.restore = (...args) => restored.promise.then(() => stateMachine.restore(...args))
  await served.start('d', { stateMachine: { ...stateMachine, restore } })
  const { code, stderr } = await addThrough(served, 'a')
  expect([code, stderr]).toEqual([1, expect.stringMatching(/It is restoring a snapshot, .* a longer timeout/)])

  served.warnings.length = 0
  const adding = addThrough(served, 'a', '1m')
  await poll(() => served.warnings.some(({ route }) => route === 'members/add'))
  const updating = served.run('members', 'update', 'b', '--metadata', 'x=1')
  await poll(() => served.warnings.some(({ message }) => message === 'Admin call failed'))
  restored.resolve()
  expect(await adding).toMatchObject({ code: 0 })
  expect(await updating).toMatchObject({ code: 0, stderr: expect.stringMatching(/trying again: .* waits for 'd'/) })
  expect(served.members).toBe('a:voter b:voter c:voter d:voter')
})

it.each([
  ['add', 'd=d'],
  ['promote', 'd'],
])('members %s refuses a member whose state differs, unless it has --force', async (action, member) => {
  const served = await ServedNodes.of('abc')
  await served.nodes['a']!.propose(1)
  const stateMachine = createStateMachine({ initialState: { count: 0 }, apply: (state) => void (state.count += 2) })
  await served.start('d', { stateMachine, onDivergence: 'report' })
  await served.nodes['a']!.addMember({ id: 'd', address: 'd', suffrage: 'learner' })
  const run = (...flags: string[]) => command([served.endpoints['a']!], 'members', action, member, ...flags)

  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringContaining('its state differs') })
  expect(served.members).toBe('a:voter b:voter c:voter d:learner')
  expect(await run('--force')).toMatchObject({ code: 0 })
  expect(served.members).toBe('a:voter b:voter c:voter d:voter')
})

it('members add outlasts its timeout while the new member replays the log', async () => {
  const served = await ServedNodes.of('abc')
  await served.nodes['a']!.proposeMany(Array.from({ length: CHUNK_COUNT }, () => 1))
  const stateMachine = createStateMachine({
    initialState: { count: 0 },
    apply: async (state, by: number) => (state.count += await sleep(SLOW_MS, by)),
  })
  await served.start('d', { stateMachine })

  expect(await addThrough(served, 'b')).toMatchObject({ code: 0 })
  expect(stateMachine.state.count).toBe(CHUNK_COUNT)
})
