// The logic of ClusterState outside its parts: versions, processes, local events, and snapshots that it must reject.
import { beforeEach, expect, it } from 'vitest'
import { ClusterState, versionRequest } from '../../../../src/cluster/state/cluster-state.js'
import { decodeRecords, encodeRecords } from '../../../../src/cluster/state/records.js'
import { bytes, STARTED, StateReplica } from './state-replica.js'

let replica: StateReplica
beforeEach(() => void (replica = new StateReplica()))

async function listOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}

async function* inPieces(whole: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < whole.length; at += size) yield whole.subarray(at, at + size)
}

it("ClusterState asks for a higher state machine version only when a process requests it, and emits 'raised' once per completed upgrade", () => {
  const state = new ClusterState()
  let rises = 0
  state.events.on('raised', () => void rises++)
  const after = (command: any, version?: number) => {
    state.apply(command, { index: 1, term: 1, timestamp: 1, version })
    return [state.wantedVersion, state.versionInForce, rises]
  }
  expect(after(['processes', { type: 'hello', id: 'a', after: 0, aliveMs: 9, foundingId: 'f' }])).toEqual([1, 1, 0])
  expect(after(['orders', 1, versionRequest(2)], 1)).toEqual([2, 1, 0])
  expect([after(['tick'], 2), after(['tick'], 2)]).toEqual([
    [2, 2, 1],
    [2, 2, 1],
  ])
  expect(after(['orders', 1, versionRequest(3)], 2)).toEqual([3, 2, 1])
  expect(replica.state.wantedVersion).toBe(3)
})

it("ClusterState emits 'gap' before applying an entry whose timestamp is more than a second after the previous entry's", () => {
  const seen: number[][] = []
  replica.state.events.on('gap', (timestamp) => void seen.push([replica.state.logTime, timestamp]))
  replica.advance(1_000)
  replica.advance(1_001)
  expect(seen).toEqual([[STARTED + 1_000, STARTED + 2_001]])
})

it('ClusterState.nextDue returns the earliest deadline across delayed jobs and expiring map keys', () => {
  expect([replica.apply(['tick']), replica.state.nextDue()]).toEqual([{ type: 'none' }, null])
  replica.send('queues', { type: 'add', queue: 'q', data: bytes(1), inMs: 50 })
  expect(replica.state.nextDue()).toBe(STARTED + 50)
  replica.send('maps', { type: 'set', map: 'm', key: 'k', value: bytes(1), ttlMs: 20 })
  expect(replica.state.nextDue()).toBe(STARTED + 20)
})

it('ClusterState emits an event when a process registers, sends a heartbeat, dies or closes', () => {
  const [heard, ended, closed] = (['heard', 'ended', 'closed'] as const).map((name) => replica.listen(name))
  replica.hello('c')
  replica.apply(['processes', { type: 'beat', process: 3 }])
  replica.kill(1)
  replica.close(2)
  expect({ heard, ended, closed }).toEqual({
    heard: [[3], [3]],
    ended: [[1], [2]],
    closed: [['b']],
  })
})

it('an error thrown by a listener is reported, and the entry is still applied', () => {
  const errors = [] as unknown[]
  const error = new Error('of a listener')
  replica.state.events.report = (thrown) => void errors.push(thrown)
  replica.state.events.on('heard', () => {
    throw error
  })
  expect([replica.hello('c'), errors]).toEqual([{ type: 'alive', process: 3 }, [error]])
})

it('the 4,097th process cannot register, but an already registered process can register again after a restart', () => {
  for (let at = 3; at < 4_096; at++) replica.hello(`p${at}`)
  const answers = [replica.hello('last'), replica.hello('more'), replica.hello('a', { after: 1 })]
  expect(answers.map(({ type }) => type)).toEqual(['alive', 'full', 'alive'])
})

it("ClusterState.restore takes the last entry's timestamp and the state machine version from the snapshot before emitting 'restored'", async () => {
  const state = new ClusterState()
  const seen: number[][] = []
  state.events.on('restored', () => void seen.push([state.logTime, state.versionInForce]))
  await state.restore(replica.state.snapshot(), {
    lastIncludedTimestamp: 7,
    configuration: { stateVersion: 2 },
  } as never)
  await state.restore(replica.state.snapshot())
  expect(seen).toEqual([
    [7, 2],
    [0, 1],
  ])
})

it.each([
  [['processes'], 'RAFT_CORRUPTION', /is truncated/],
  [['pigeons', 0], 'RAFT_VERSION', /'pigeons'.*start a newer one/],
  [['constructor', 0], 'RAFT_VERSION', /'constructor'/],
])('restore rejects a snapshot with the records %j and leaves the state unchanged', async (records, code, message) => {
  const before = replica.state.digest()
  const error = await replica.state.restore(encodeRecords(records)).catch((thrown) => thrown)
  expect([error.code, error.message, replica.state.digest()]).toEqual([code, expect.stringMatching(message), before])
})

it('the snapshot encoder starts a new chunk once the records in the current chunk reach 64 KiB', async () => {
  // Each record takes 32 KiB, including its length prefix and header.
  const half = bytes(32_768 - 7)
  const sizesOf = async (count: number) =>
    (await listOf(encodeRecords(Array(count).fill(half)))).map(({ length }) => length)
  expect([await sizesOf(4), await sizesOf(3)]).toEqual([
    [65_536, 65_536],
    [65_536, 32_768],
  ])
})

it('decodeRecords reads chunks of any size, and rejects a stream that ends inside a record', async () => {
  const records = ['first', { second: 2 }, 'x'.repeat(40), 4]
  const whole = Buffer.concat(await listOf(encodeRecords(records)))
  for (let size = 1; size <= whole.length; size++) {
    expect(await listOf(decodeRecords(inPieces(whole, size)))).toEqual(records)
  }
  for (const cut of [1, 2, 4, 6]) {
    const error = await listOf(decodeRecords(inPieces(whole.subarray(0, -cut), 7))).catch((thrown) => thrown)
    expect(error).toMatchObject({ code: 'RAFT_CORRUPTION', message: expect.stringContaining('within a record') })
  }
})

it('the cluster state removes one batch of expired keys per log entry, however many commands the entry has', {
  tags: 'slow',
}, () => {
  const state = new ClusterState()
  const apply = (command: any, index: number, timestamp: number) =>
    state.apply(command, { index, term: 1, timestamp, version: 4 })
  apply(['processes', { type: 'hello', id: 'a', after: 0, aliveMs: 9, foundingId: 'f' }], 1, 1)
  for (let at = 0; at < 2_500; at++) {
    apply(['maps', 1, { type: 'set', map: 'm', key: `k${at}`, value: bytes(1), ttlMs: 10 }], 2, 1)
  }
  const left = [3, 3, 3, 4, 4, 5].map((index) => {
    apply(['tick'], index, 100)
    return state.parts.maps.table('m')?.entries.size
  })
  expect(left).toEqual([1_500, 1_500, 1_500, 500, 500, 0])
})
